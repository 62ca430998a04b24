apiVersion: v2
name: vivarium
description: A ZooKeeper ensemble and Kafka brokers, with a schema registry, monitoring and a dashboard
type: application
version: 0.8.0
appVersion: 0.8.0
keywords: [kafka, zookeeper]
