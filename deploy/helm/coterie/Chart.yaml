apiVersion: v2
name: coterie
description: A Coterie cluster of one, three or five members
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.27.0-0"
