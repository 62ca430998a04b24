export * from '@vivarium/kafka-client/monitoring'
