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
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [CreateNamespace=true]
