apiVersion: odradek/v1
kind: TopicPolicy
metadata: { name: durable }
spec:
  topics: ".*"
  replicas: { min: 3 }
  partitions: { max: 12 }
  config:
    min.insync.replicas: { min: 2 }
---
apiVersion: odradek/v1
kind: TopicPolicy
metadata: { name: protected }
spec:
  topics: "shop[.].*"
  protect: true
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: { name: shop.public.customers }
spec: { partitions: 3, replicas: 3, config: { cleanup.policy: compact } }
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: { name: shop.public.orders }
spec: { partitions: 3, replicas: 3, config: { cleanup.policy: compact } }
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: { name: shop.public.order_lines }
spec: { partitions: 3, replicas: 3, config: { cleanup.policy: compact } }
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: { name: shop.sales }
spec: { partitions: 3, replicas: 3, config: { cleanup.policy: compact } }
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: { name: shop.revenue }
spec: { partitions: 3, replicas: 3, config: { cleanup.policy: compact } }
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: { name: shop.shipments }
spec: { partitions: 3, replicas: 3 }
