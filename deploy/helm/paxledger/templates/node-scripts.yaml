{{- $files := .Files.Glob "files/{secrets.sh,prepare-node}" }}
{{- include "paxledger.scripts" (dict "name" (print .Release.Name "-nodes") "files" $files "secrets" (list .Release.Name)) }}
