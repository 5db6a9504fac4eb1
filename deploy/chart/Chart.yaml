apiVersion: v2
name: packhouse
description: A self-hosted OCI container registry with built-in replicated storage
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.20.0-0"
keywords: [registry, oci, docker]
