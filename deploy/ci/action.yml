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
outputs:
  token:
    description: The masked workflow token, for steps that call the REST API. Empty if the registry is read-only
    value: ${{ steps.login.outputs.token }}
runs:
  using: composite
  steps:
    - id: login
      run: sh "$GITHUB_ACTION_PATH/login.sh"
      shell: sh
      env:
        PACKHOUSE: ${{ inputs.registry }}
        PACKHOUSE_AUDIENCE: ${{ inputs.audience }}
        PACKHOUSE_LIFE: ${{ inputs.expires-in }}
