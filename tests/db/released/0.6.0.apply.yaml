users:
  sixth-owner: {email: sixth@example.org}
  sixth-auditor: {email: auditor@example.org}
auditors: [sixth-auditor]
organizations:
  sixth.release:
    owners: [sixth-owner, site-admin, user-1]
    robots:
      ci: {}
    package_roles: [{robot: sixth.release+ci, role: read}]
    webhooks: [{events: [problem], active: false, config: {url: {env: HOOK_URL}, format: slack}}]
