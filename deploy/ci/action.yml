name: Log in to Packhouse
description: Logs docker, podman or buildah in to a Packhouse registry, without a stored secret
inputs:
  registry:
    description: Host name of the registry, such as registry.example.org
    required: true
  audience:
    description: Audience that the registry expects in the job's OIDC token. Defaults to the registry's host name
    default: ""
  expires-in:
    description: Lifetime of the login in seconds, from 60 to 86400
    default: "3600"
runs:
  using: composite
  steps:
    - run: sh "$GITHUB_ACTION_PATH/login.sh"
      shell: sh
      env:
        PACKHOUSE: ${{ inputs.registry }}
        PACKHOUSE_AUDIENCE: ${{ inputs.audience }}
        PACKHOUSE_LIFE: ${{ inputs.expires-in }}
