export * from '@vivarium/streams'
