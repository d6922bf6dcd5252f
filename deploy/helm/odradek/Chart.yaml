apiVersion: v2
name: odradek
description: A Kafka cluster without a JVM, with its console and schema registry.
type: application
version: 1.0.0-rc.4
appVersion: 1.0.0-rc.4
# For the pod index label and ValidatingAdmissionPolicy.
kubeVersion: ">=1.30.0-0"
keywords: [kafka, kraft, streaming]
