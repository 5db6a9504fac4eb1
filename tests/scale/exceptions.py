"""The statements whose pages more than double in soak:scale. An entry that is no longer needed fails the test."""

import re
import typing


class Growth(typing.NamedTuple):
    request: str  # regular expression
    statement: str  # regular expression
    limit: int  # pages at the large size
    reason: str

    def allows(self, request, statement, pages):
        return re.search(self.request, request) and re.search(self.statement, statement) and pages <= self.limit


SMALLER = " (indexes|deleted|referrers)$"  # these packages have a tenth of the versions of `images`

# These stop at a constant that the small registry does not reach.
BOUNDED = [
    Growth(r"/(search|users|members)\?.*q=", "list_accounts|FROM l CROSS JOIN", 25_000,
           "A search for accounts examines up to 5,000 of them"),
    Growth("phrase=action:team.destroy", "audit_search", 10_000, "An audit search examines up to 10,000 events"),
    Growth("GET (?!.*sort=)", "page_ranked", 60_000,
           "A package search fetches up to 1,000 candidates for each visibility and each source of access"),
    Growth("^member", "numbered_packages", 10_000, "The total of a list counts up to 10,000 readable packages"),
    Growth(SMALLER, "tags_at_most", 200, "The total of a list counts up to 10,000 tags"),
    Growth("(tagged|state|sort|direction)=.*" + SMALLER, "numbered_versions|page_versions|version_sort_keys", 60_000,
           "A filtered list examines up to 10,000 versions, and each slice of a sorted one 1,000"),
    Growth("referrers/retention/preview", "image_versions", 400_000,
           "Retention reads up to 25,000 attachments of one image"),
    Growth("/transfer", "repository_move", 50_000, "A repository's transfer unlinks up to 500 packages"),
]
# These must take effect in one transaction.
ATOMIC = [
    Growth("/signers/", "signer_put|signer_remove", 130_000, "A change of a signer queues each package of the account"),
    Growth("DELETE", "team_delete|organization_delete", 450_000,
           "Deleting a team or an organization removes each membership"),
]
# These return an exact total, or an order or a filter that no index provides.
LINEAR = [
    Growth("^keeper", "versions_count", 4_000, "The hourly recount reads a package's index entries, 200 per page"),
    Growth("/security", "security_(overview|images|summary_list|components)", 130_000,
           "The security pages rank the summaries of all packages that the caller can read"),
    Growth("^admin GET", "FROM account a LEFT JOIN usage_sum", 130_000,
           "The site administrator's list ranks and counts all accounts"),
    Growth("^admin GET", "tokens_search", 50_000, "The site administrator's list counts up to a million tokens"),
    Growth("/repos", "list_repositories|sso_left_out", 50_000, "A list sorts and counts an owner's repositories"),
    Growth("", "AS others FROM repository", 800, "An organization's profile has the number of its repositories"),
    Growth("/collaborators", "list_collaborators|collaborators_at_most", 90_000,
           "With a base role, all members are collaborators, which the list sorts by login"),
    Growth("/members", r"^SELECT count\(\*\) FROM membership", 200, "The list of members has an exact total"),
    Growth("/team", "team_member", 800, "Teams and their members are counted exactly"),
    Growth("/team", "team_packages", 10_000, "A team's packages are counted exactly, each with a permission check"),
    Growth("^member", "page_deleted", 6_000,
           "The list skips the deleted packages that the caller cannot restore, because a cursor would reveal them"),
    Growth("/user/(tokens|sessions)|/authorizations", "revoked_at IS NULL AND issuer_id IS NULL|token_issue", 2_000,
           "Listing and creating tokens skip the user's revoked ones, until keeper.token_days deletes them"),
    Growth("creator=", "delegations_page", 800, "The filter also finds deleted accounts, whose logins have no index"),
    Growth("artifactType=absent referrers", "find_referrers", 15_000,
           "The filter skips the image's referrers of other types"),
]
EXCEPTIONS = BOUNDED + ATOMIC + LINEAR
