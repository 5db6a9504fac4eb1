# An Argo CD Application. It needs no ignoreDifferences, because the chart always renders the same objects.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: packhouse
  namespace: argocd
spec:
  project: default
  destination: {server: https://kubernetes.default.svc, namespace: packhouse}
  source:
    repoURL: https://git.example.org/packhouse.git
    targetRevision: main
    path: deploy/chart
    helm:
      valuesObject:
        image: {repository: mirror.example.org/packhouse}
        database: # an existing installation must keep its major version
          embedded: {image: "docker.io/library/postgres:18.7-trixie"}
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [CreateNamespace=true]
