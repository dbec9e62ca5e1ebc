{{- if .Values.definition }}
# As a template, it is deleted with the release, and so are the objects that people made of it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: "backups.{{ .Release.Namespace }}.example.com"}
spec:
  group: "{{ .Release.Namespace }}.example.com"
  scope: Namespaced
  names: {kind: Backup, plural: backups}
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                schedule: {type: string}
{{- end }}
