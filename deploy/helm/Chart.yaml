apiVersion: v2
name: kvorum
description: An always-writable, masterless key-value store
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.29.0-0"
