# Packhouse without Helm: kubectl apply -n packhouse -k deploy/kustomize
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- packhouse.yaml
images: # set newName to the repository from which your nodes pull the image
- name: localhost/packhouse
  newName: localhost/packhouse
