apiVersion: v2
name: sightline
description: A SQL analytics database that speaks PostgreSQL's protocol
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.25.0-0"
