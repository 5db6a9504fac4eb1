users:
  fifth-owner: {email: fifth@example.org}
organizations:
  fifth-release:
    owners: [fifth-owner, site-admin, user-1]
    teams:
      web: {members: [fifth-owner]}
    quota: {size: 5G}
    retention:
      protect_referrers: true
      fixed_tags: ["v*", "!v*-rc"]
      protect: ["web/*:stable"]
      rules: [{name: reviews, packages: ["web/*"], tags: ["pr-*", "!pr-kept"], keep: {pushed_within: 90m}}]
    webhooks: [{events: [quota], active: false, config: {url: {env: HOOK_URL}, secret: {env: SECRET}}}]
