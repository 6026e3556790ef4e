# A Kubernetes service account for schism, with the permissions to inject all faults into the pods of one namespace.
apiVersion: v1
kind: ServiceAccount
metadata: { name: schism }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: schism }
rules:
  - { apiGroups: [""], resources: [pods], verbs: [get, list, delete] }
  - { apiGroups: [""], resources: [pods/log], verbs: [get] }
  - { apiGroups: [""], resources: [pods/exec], verbs: [create] }
  - { apiGroups: [""], resources: [pods/ephemeralcontainers], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: schism }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: schism }
subjects: [{ kind: ServiceAccount, name: schism }]
