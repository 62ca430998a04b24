export * from '@vivarium/kafka-client'
