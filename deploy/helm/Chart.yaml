apiVersion: v2
name: vivarium
description: A ZooKeeper ensemble and Kafka brokers, with a schema registry, monitoring and a dashboard
type: application
version: 0.7.0
appVersion: 0.7.0
keywords: [kafka, zookeeper]
