export * from '@vivarium/testing'
