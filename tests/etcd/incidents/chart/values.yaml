version: 1              # of the image, the settings, the password and the rights
features: []            # Each has a ConfigMap, a Secret and a ClusterRole.
note: none              # It only appears in the settings.
otherNamespace: default # It gets a Role.
storageClass: retained
autoscaled: false
definition: true
keepHook: false         # Otherwise Helm deletes the hook's Job when it has succeeded.
