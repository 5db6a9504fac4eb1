users:
  seventh-owner: {email: seventh@example.org}
organizations:
  seventh-cache:
    owners: [site-admin]
    cache: {url: "https://delayed.example.org", delay: 3d, delay_tags: [latest], active: false}
  seventh-release:
    owners: [seventh-owner, site-admin, user-1]
    blocks:
      "sha256:cb080bcc174d8c9f9da3be57f3a8330b513bcbdf376fd6675a48a53e7d207945": withdrawn by its authors
    retention:
      rules: [{name: reviews, tags: ["pr-*"], keep: {pushed_within: 30d}}]
