apiVersion: v2
name: rollcall
description: A service registry and configuration server for clients of Nacos
type: application
# `make release` replaces both versions.
version: 1.5.0
appVersion: v1.5.0
kubeVersion: '>=1.25.0-0'
