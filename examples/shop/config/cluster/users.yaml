# Each password is the file USER/password in the folder that `apply --secrets` names.
# The registry needs no ACLs of its own: the subjects of a topic follow that topic's.
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: { name: connect }
spec:
  authentication: { type: scram-sha-512 }
  authorization:
    type: simple
    acls:
      - resource: { type: topic, name: connect-, patternType: prefix }
        operations: [Create, Read, Write, DescribeConfigs]
      - resource: { type: group, name: connect, patternType: prefix }
        operations: [Read]
      - resource: { type: transactionalId, name: connect-, patternType: prefix }
        operations: [Write, Describe]
      - resource: { type: topic, name: shop.public., patternType: prefix }
        operations: [Read, Write]
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: { name: sales }
spec:
  authentication: { type: scram-sha-512 }
  authorization:
    type: simple
    acls:
      - resource: { type: group, name: sales }
        operations: [Read]
      - resource: { type: topic, name: sales-, patternType: prefix }
        operations: [All]
      - resource: { type: transactionalId, name: sales-, patternType: prefix }
        operations: [All]
      - resource: { type: topic, name: shop.public.customers }
        operations: [Read]
      - resource: { type: topic, name: shop.public.orders }
        operations: [Read]
      - resource: { type: topic, name: shop.sales }
        operations: [Write]
      - resource: { type: topic, name: shop.revenue }
        operations: [Write]
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: { name: billing }
spec:
  authentication: { type: scram-sha-512 }
  authorization:
    type: simple
    acls:
      - resource: { type: group, name: billing }
        operations: [Read]
      - resource: { type: topic, name: shop.sales }
        operations: [Read, DescribeConfigs]
      # Its retry topics and dead letters.
      - resource: { type: topic, name: billing., patternType: prefix }
        operations: [Create, Read, Write, DescribeConfigs]
      - resource: { type: topic, name: shop.shipments }
        operations: [Write]
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: { name: shipping }
spec:
  authentication: { type: scram-sha-512 }
  authorization:
    type: simple
    acls:
      - resource: { type: group, name: shipping }
        operations: [Read]
      - resource: { type: topic, name: shop.shipments }
        operations: [Read]
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: { name: backup }
spec:
  authentication: { type: scram-sha-512 }
  authorization:
    type: simple
    acls:
      - resource: { type: topic, name: "*" }
        operations: [Read, DescribeConfigs]
      - resource: { type: group, name: "*" }
        operations: [Describe, DescribeConfigs]
      - resource: { type: transactionalId, name: "*" }
        operations: [Describe]
      - resource: { type: cluster }
        operations: [Describe, DescribeConfigs]
