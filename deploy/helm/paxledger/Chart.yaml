apiVersion: v2
name: paxledger
description: A replicated key-value database with history and undo
type: application
version: 0.7.0
appVersion: "0.7.0"
# The pods of a StatefulSet can count from 1 since this version.
kubeVersion: ">=1.27.0-0"
