export * from '@vivarium/zookeeper-client'
