export * from '@vivarium/kafka-client/formats'
