export * from '@vivarium/zookeeper-client/recipes'
