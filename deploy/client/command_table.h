/*
 * The commands of the client. deploy/host/command/table.sh lists those that manage a server.
 *
 * A file that includes this one defines COMMAND(synopsis, description, function, details).
 * table.h explains the columns.
 */

/* Options that several commands share. */
#define CONNECTION_OPTIONS                                                                 \
	"--login a file with USERNAME:PASSWORD, or `-` to be asked for them\n"             \
	"--auth basic, or aws for Amazon ECR\n"                                            \
	"--token-url the token service, if it is on another host\n"                        \
	"--ca the certificate of the other registry's private CA\n"                        \
	"--allow-private-network allow HTTP and private addresses (site administrators)\n" \
	"--api-prefix the path before /v2/ in the other registry\n"
#define REMOTE_OPTIONS                                                                 \
	CONNECTION_OPTIONS                                                             \
	"--packages only packages whose name matches\n"                                \
	"--tags rule: only tags that match\n"                                          \
	"--prune delete tags that are gone at the source\n"                            \
	"--replace rule: overwrite tags that the rule did not set\n"                   \
	"--interval rule: the time between full comparisons\n"                         \
	"--team cache: a team that can pull its packages\n"                            \
	"--max-age cache: how long a tag is served without a new check\n"              \
	"--delay cache: how long a moved tag keeps its stored image; 0 turns it off\n" \
	"--delay-tags cache: delay only tags that match TAG or NAME:TAG\n"             \
	"--keep-days cache: evict images that were not pulled for N days\n"            \
	"--max-size cache: evict the least recently pulled images above this size\n"   \
	"--default-path cache: the path for names without a slash, such as library\n"  \
	"--share-private allow copies of private images that other people can pull\n"  \
	"--prefetch cache: platforms to fetch in advance, such as linux/arm64\n"
#define DIRECTORY_OPTIONS                                                                  \
	"--base-dn where users are searched\n"                                             \
	"--bind-dn the account with which Packhouse searches\n"                            \
	"--bind-password a file with that account's password, or `-` to be asked for it\n" \
	"--ca the certificate of the server's private CA\n"                                \
	"--user-filter the LDAP filter for users who may sign in\n"                        \
	"--login-attribute the attribute that contains the username\n"                     \
	"--group-base-dn where groups are searched\n"                                      \
	"--group-filter the LDAP filter for groups\n"                                      \
	"--link-by-username link existing accounts that have the same username\n"          \
	"--sync-interval how often users and groups are synced\n"                          \
	"--renewal-limit how long syncs extend a sign-in under a maximum sign-in age\n"    \
	"--enabled whether the directory is used\n"
#define TOKEN_OPTIONS                                                                      \
	"--scope what the token allows, such as read:packages (default: write:packages)\n" \
	"--note what the token is for\n"                                                   \
	"--days the token expires after N days\n"
#define ISSUER_OPTIONS                                                                 \
	"--audience the audience that the provider's tokens must have\n"               \
	"--rules a JSON file with the list of rules for CI jobs and pods, or `none`\n" \
	"--keys a JSON Web Key Set, or `none` to fetch the keys from the provider\n"
#define LIMIT_OPTIONS                                                      \
	"--max-sign-in-age how long access lasts after a single sign-on\n" \
	"--max-token-lifetime the longest lifetime of a personal token\n"
#define IN_USE_OPTIONS                                \
	"--running only images that a cluster runs\n" \
	"--tagged only images with a tag\n"           \
	"--pulled-within only images that were pulled within this period\n"
#define DELEGATION_OPTIONS                                                  \
	"--org the delegations of this organization, instead of your own\n" \
	"--user the delegations of this user (site administrators)\n"

#define LOWER_OPTION "--lower replace a higher role, which otherwise stays\n"
#define NODES_WAIT   "--wait return when rebalancing has finished\n"

COMMAND("login URL [--ca FILE] [--scope SCOPE]… [--web] [--with-token]",
	"logs in through a browser, or with a token from standard input, and offers to "
	"configure docker, podman, helm and oras",
	command_login,
	"--ca the certificate of the registry's private CA, in PEM format; docker and podman "
	"need it separately\n"
	"--scope all of the token's scopes; by default write:packages and read:org\n"
	"--web use a browser even if standard input is not a terminal\n"
	"--with-token prompt for a token instead of using a browser\n"
	"$ login registry.example.org")
COMMAND("logout [URL]",
	"deletes all logins, or one, and restores the configuration of other tools; it "
	"revokes the token of a browser login",
	command_logout, "$ logout")
COMMAND("whoami", "shows which registry and which user the commands use", command_whoami,
	"$ whoami")

COMMAND("search TEXT…",
	"finds images, packages and accounts by part of a name, a tag, a commit, a digest or "
	"any line with an image reference or a commit",
	command_search,
	"$ search 4f2a91c\n"
	"$ search web 2.5.4 --jq '.images[].reference'")
COMMAND("package list [OWNER] [--search TEXT] [--visibility WORD] [--sort ORDER] [--deleted] "
	"[-L|--limit COUNT]",
	"lists the packages that you can see, or those of OWNER; --deleted lists those that "
	"can be restored",
	package_list,
	"--search words, a digest or an image reference\n"
	"--visibility only private, internal or public packages\n"
	"--sort by name, size, pulls, updated, severity or tag_severity; "
	"without --limit, only the top 100\n"
	"--deleted list the packages that can be restored\n"
	"$ package list acme --sort size\n"
	"$ package list --search web --jq '.[].name'")
COMMAND("package show OWNER/NAME", "shows the details of a package", package_view,
	"$ package show acme/web")
COMMAND("package visibility OWNER/NAME VISIBILITY [--dry-run]",
	"sets a package's visibility to private, internal or public", package_visibility,
	"$ package visibility acme/web public")
COMMAND("package link OWNER/NAME REPOSITORY [--dry-run]",
	"links a package to a source repository of the same owner", package_link,
	"$ package link acme/web web")
COMMAND("package unlink OWNER/NAME [--dry-run]",
	"removes the link between a package and its source repository", package_unlink,
	"$ package unlink acme/web")
COMMAND("package rename OWNER/NAME NEW [--dry-run]",
	"renames a package to OWNER/NEW (NEW may include `OWNER/`), and keeps the old name "
	"as an alias",
	package_rename, "$ package rename acme/web shop/web")
COMMAND("package transfer OWNER/NAME NEW-OWNER [--dry-run]",
	"transfers a package to another user or organization", package_transfer,
	"$ package transfer acme/web tools --dry-run")
COMMAND("package export URL [OWNER]… [--login FILE] [--replace] [--auth METHOD] "
	"[--token-url URL] [--ca FILE] [--allow-private-network] [--api-prefix PATH]",
	"copies all images of these owners to another registry, and lists what was refused; "
	"the default for a site administrator is all owners. For accounts that you do not "
	"own, a private or HTTP target must be in gateway.remote_networks",
	package_export,
	"--replace overwrite tags that differ at the target\n" CONNECTION_OPTIONS
	"$ package export https://new.example.org --login -")
#define PULL_SYNOPSIS \
	"[--account LOGIN] [--token-last-eight TEXT] [--from TIME] [--to TIME] [--totals]"
#define PULL_OPTIONS                                                                           \
	"--account only the pulls of this user or robot, or of an organization's robots\n"     \
	"--token-last-eight only those with the token that ends in these characters\n"         \
	"--from only clients that were active since a date (UTC), a time, or a duration ago\n" \
	"--to only clients that were active by then\n"                                         \
	"--totals print one line for each account\n"
COMMAND("package pulls [TARGET] [--digest DIGEST] " PULL_SYNOPSIS,
	"lists who pulled packages, even deleted ones; TARGET is OWNER or OWNER/NAME, and "
	"defaults to the whole site",
	package_pulls,
	"--digest only the image with this full digest, under any name\n" PULL_OPTIONS
	"$ package pulls acme/web --totals\n"
	"$ package pulls acme --token-last-eight 3dK9x2Ab --from 7d")
COMMAND("package delete OWNER/NAME [--force] [--dry-run]",
	"deletes a package with all of its versions", package_delete,
	"--force override holds and protected tags\n"
	"$ package delete acme/web")
COMMAND("package restore OWNER/NAME", "restores the most recently deleted package of that name",
	package_restore, "$ package restore acme/web")

#define ORPHAN_OPTIONS                                                        \
	"--owner-id the account, if several deleted accounts had this name\n" \
	"--id the package, if several deleted packages had this name\n"
COMMAND("orphan list [OWNER]",
	"lists the packages of deleted users and organizations that can be restored",
	orphan_list, "$ orphan list acme")
COMMAND("orphan restore SOURCE NEW-OWNER [--name NAME] [--force] [--owner-id ID] [--id ID] "
	"[--dry-run]",
	"restores a deleted account's packages to another owner; SOURCE is OWNER/NAME, or "
	"OWNER for all that were deleted with the account",
	orphan_restore,
	"--name a new name for the package\n"
	"--force even if the deleted account had blocked some of the images\n" ORPHAN_OPTIONS
	"$ orphan restore acme tools\n"
	"$ orphan restore acme/web tools --name acme-web")
COMMAND("orphan purge SOURCE [--force] [--owner-id ID] [--id ID] [--dry-run]",
	"permanently deletes a deleted account's packages; SOURCE is OWNER or OWNER/NAME",
	orphan_purge,
	"--force override holds and protected tags\n" ORPHAN_OPTIONS "$ orphan purge acme")

COMMAND("version list OWNER/NAME [--all] [--untagged] [--deleted] [--sort ORDER] "
	"[--reverse] [-L|--limit COUNT]",
	"lists the versions of a package, newest first; --deleted lists those that can be "
	"restored",
	version_list,
	"--all on a terminal, also list platform images, signatures and attestations\n"
	"--untagged only versions without a tag\n"
	"--deleted list the versions that can be restored\n"
	"--sort by version, size, severity, downloads or last_downloaded\n"
	"--reverse list the oldest or lowest first\n"
	"$ version list acme/web --sort version --limit 10")
COMMAND("version show OWNER/NAME[:VERSION]", "shows the details of a version", version_view,
	"$ version show acme/web:1.4\n"
	"$ version show acme/web --jq .name")
COMMAND("version pulls OWNER/NAME[:VERSION] " PULL_SYNOPSIS,
	"lists who pulled a version; name a deleted one by its full digest", version_pulls,
	PULL_OPTIONS "$ version pulls acme/web:1.4 --jq '.records[].last_address'")
COMMAND("version delete OWNER/NAME:VERSION… [--with-parts] [--force] [--revoke] [--dry-run]",
	"deletes versions with all of their tags", version_delete,
	"--with-parts also delete the platform images and attachments that no other image "
	"needs\n"
	"--force also delete held, protected and the package's last tagged versions\n"
	"--revoke delete a protected signature or attestation now, even if it is deferred\n"
	"$ version delete acme/web:1.0 acme/web:1.1 --with-parts")
COMMAND("version prune OWNER/NAME [--untagged] [--tag PATTERN]… [--older-than DURATION] "
	"[--unused-for DURATION] [--keep COUNT] [--ignore-pulls] [--dry-run]",
	"deletes the images that meet all given conditions, except for the newest COUNT of "
	"them",
	version_prune,
	"--untagged images without a tag\n"
	"--tag images whose tags all match these patterns\n"
	"--older-than images that were pushed before this period\n"
	"--unused-for images that were not pulled within this period\n"
	"--keep keep the newest COUNT of the matching images\n"
	"--ignore-pulls also images that were pulled within the minimum age\n"
	"$ version prune acme/web --tag 'pr-*' --older-than 14d --dry-run")
COMMAND("version deletions OWNER/NAME",
	"lists the recent commands and cleanup runs whose deletions can be undone",
	version_deletions, "$ version deletions acme/web")
#define DELETED_SYNOPSIS \
	"OWNER/NAME[:VERSION]… [--tag PATTERN]… [--since DURATION] [--run ID] [--all] "
#define DELETED_OPTIONS                                                                 \
	"--tag images whose former tags all match these patterns\n"                     \
	"--since images that were deleted within this period\n"                         \
	"--run images of this run of `version deletions`, or `last` (not with --yes)\n" \
	"--all all deleted images\n"
COMMAND("version restore " DELETED_SYNOPSIS "[--dry-run]",
	"restores deleted images with their parts and tags", version_restore,
	DELETED_OPTIONS "$ version restore acme/web:1.0\n"
			"$ version restore acme/web --run last")
COMMAND("version purge " DELETED_SYNOPSIS "[--force] [--dry-run]",
	"permanently deletes deleted images with their parts, to free their space sooner",
	version_purge,
	DELETED_OPTIONS "--force also purge held, protected and blocked images\n"
			"$ version purge acme/web --tag 'pr-*' --dry-run")

COMMAND("tag list OWNER/NAME [--all] [--search TEXT] [--sort ORDER] [--reverse] "
	"[-L|--limit COUNT]",
	"lists the tags of a package: on a terminal the newest first, and otherwise by name",
	tag_list,
	"--all on a terminal, also list the tags of signatures and attestations\n"
	"--sort by name, updated, version, downloads or last_downloaded\n"
	"--reverse reverse the order\n"
	"--search only tags that contain TEXT\n"
	"$ tag list acme/web --jq '.[].name'")
COMMAND("tag history OWNER/NAME:TAG",
	"lists the versions that a tag has pointed to, newest first", tag_history,
	"$ tag history acme/web:latest")
#define FORCE_MOVE_OPTION \
	"--force move the tag even if a policy or block would then refuse its pulls\n"
COMMAND("tag set OWNER/NAME:TAG VERSION [--force] [--dry-run]",
	"creates a tag, or moves it to another version", tag_set,
	FORCE_MOVE_OPTION "$ tag set acme/web:stable 1.4")
COMMAND("tag rollback OWNER/NAME:TAG [--force] [--dry-run]",
	"moves a tag back to its previous version, or re-creates a deleted tag", tag_rollback,
	FORCE_MOVE_OPTION "$ tag rollback acme/web:stable")
COMMAND("tag release OWNER/NAME:TAG [DIGEST] [--dry-run]",
	"ends a cache's delay for the tag's newest waiting image, or for DIGEST", tag_release,
	"$ tag release hub/library/alpine:3")
COMMAND("tag delete OWNER/NAME:TAG… [--force] [--dry-run]",
	"deletes tags and keeps their versions", tag_delete,
	"--force override holds and protected tags\n"
	"$ tag delete acme/web:pr-17 acme/web:pr-18")
COMMAND("copy OWNER/NAME:VERSION OTHER [--force] [--check-policy]",
	"copies a version with its platforms, signatures and SBOMs to another package of the "
	"registry. OTHER is OWNER/NAME:TAG, or OWNER/NAME to use the source's tag",
	copy_version,
	FORCE_MOVE_OPTION
	"--check-policy fail if the target refuses pulls of the copy, even if the tag is new\n"
	"$ copy acme/staging/web:1.2 acme/web:1.2")

COMMAND("access list OWNER/NAME",
	"lists the roles of users, teams and repositories' workflows (Actions access) on a "
	"package",
	access_list, "$ access list acme/web")
COMMAND("access grant OWNER/NAME ROLE [--user USERNAME]… [--robot ROBOT]… [--team TEAM]… "
	"[--actions REPOSITORY]… [--lower] [--dry-run]",
	"grants the role read, write or admin to users, robots, teams, or the workflows of "
	"repositories",
	access_grant,
	"--user a user who gets the role\n"
	"--robot a robot that gets the role\n"
	"--team a team of the package's organization\n"
	"--actions a repository whose workflows get the role\n" LOWER_OPTION
	"$ access grant acme/web write --team frontend")
COMMAND("access revoke OWNER/NAME [--user USERNAME]… [--robot ROBOT]… [--team TEAM]… "
	"[--actions REPOSITORY]… [--dry-run]",
	"revokes roles on a package", access_revoke,
	"--user a user who loses the role\n"
	"--robot a robot that loses the role\n"
	"--team a team of the package's organization\n"
	"--actions a repository whose workflows lose their role\n"
	"$ access revoke acme/web --user bob")
COMMAND("access inherit OWNER/NAME STATE [--dry-run]",
	"sets whether a package inherits access from its linked repository; STATE is on or "
	"off",
	access_inherit, "$ access inherit acme/web on")
COMMAND("access check OWNER/NAME [USERNAME]",
	"shows your role on a package, or that of another user, and the reason for it",
	access_check, "$ access check acme/web bob")
COMMAND("access review [TARGET] [--user USERNAME] [--robot ROBOT] [--team TEAM] "
	"[--repository REPOSITORY] [--compact] [--push-rules] [--limit N]",
	"lists who can access which package, and why; TARGET is OWNER or OWNER/NAME, and "
	"defaults to the whole site",
	access_review,
	"--user only the access of this user\n"
	"--robot only that of this robot\n"
	"--team only that of this team\n"
	"--repository only that of this repository's workflows and codespaces\n"
	"--compact lists owners, members and teams as groups, and includes push rules\n"
	"--push-rules also lists the push rules that copy a package to another registry\n"
	"--limit lists at most N entries\n"
	"$ access review acme --team backend")

COMMAND("role list ORG",
	"lists the roles of teams and robots on all packages of an "
	"organization",
	role_list, "$ role list acme")
COMMAND("role grant ORG ROLE [--team TEAM] [--robot ROBOT] [--pattern PATTERN] "
	"[--lower] [--dry-run]",
	"grants the role read, write or admin on all present and future "
	"packages, or on those that match a pattern such as 'web/*'; the "
	"robot may belong to another organization",
	role_grant,
	"--team the team that gets the role\n"
	"--robot the robot that gets the role\n"
	"--pattern only packages whose name matches\n" LOWER_OPTION
	"$ role grant acme read --robot acme/deploy --pattern 'web/*'")
COMMAND("role revoke ORG [--team TEAM] [--robot ROBOT] [--pattern PATTERN] [--dry-run]",
	"revokes a role that `role grant` gave with the same options", role_revoke,
	"--team the team that has the role\n"
	"--robot the robot that has the role\n"
	"--pattern the pattern with which the role was granted\n"
	"$ role revoke acme --team frontend")

COMMAND("retention show TARGET", "shows the retention rules, protected tags and immutable tags",
	retention_show, "$ retention show acme")
COMMAND("retention add TARGET RULE [--tag PATTERN]… [--untagged] [--package PATTERN]… "
	"[--keep COUNT] "
	"[--pushed-within DURATION] [--pulled-within DURATION] [--dry-run]",
	"adds or replaces a rule that deletes matching images; the rule keeps the COUNT "
	"newest images and any that were pushed or pulled within DURATION",
	retention_add,
	"--tag match images whose tags all match these patterns; !PATTERN excludes\n"
	"--package only in the owner's packages that match, such as 'ci/*'\n"
	"--untagged match images without a tag\n"
	"--keep keep the newest COUNT matching images\n"
	"--pushed-within keep images that were pushed within this period\n"
	"--pulled-within keep images that were pulled within this period; 0s ignores pulls\n"
	"$ retention add acme previews --tag 'pr-*' --pushed-within 14d --dry-run")
COMMAND("retention delete TARGET RULE [--dry-run]", "removes a retention rule",
	retention_remove, "$ retention delete acme previews")
COMMAND("retention set TARGET [--file FILE] [--protect PATTERN]… [--no-protect] "
	"[--immutable PATTERN]… [--no-immutable] [--minimum-age DURATION] "
	"[--protect-referrers STATE] [--dry-run]",
	"replaces the given retention settings; FILE is a retention document in JSON, or `-` "
	"for standard input",
	retention_set,
	"--file a document as `retention show --json` prints it\n"
	"--protect the tags that only a forced deletion removes\n"
	"--no-protect protect no tags\n"
	"--immutable the tags that cannot be moved or deleted; !PATTERN excludes\n"
	"--no-immutable make no tags immutable\n"
	"--minimum-age rules never delete an image that is newer\n"
	"--protect-referrers has no effect, because signatures are always protected\n"
	"$ retention set acme --protect latest --immutable 'v*'")
COMMAND("retention preview TARGET [--file FILE] [--in DURATION] [--kept]",
	"lists images that the saved rules (or FILE) would delete now or after "
	"DURATION; --kept also lists kept images",
	retention_preview,
	"--file evaluate this document instead of the saved rules\n"
	"--in evaluate the rules as if this period had passed\n"
	"--kept also list the images that are kept, with the reason\n"
	"$ retention preview acme --in 7d")
COMMAND("retention run OWNER [--wait] [--dry-run]",
	"applies the rules of an owner and its packages now, after a preview", retention_run,
	"--wait wait for the result, and fail if a package fails\n"
	"$ retention run acme --wait")
COMMAND("retention runs OWNER", "lists an owner's runs with their results, and the next run",
	retention_runs, "$ retention runs acme")
COMMAND("retention undo OWNER RUN [--dry-run]",
	"restores the images that a run deleted, in all packages; fails if some cannot be "
	"restored",
	retention_undo, "$ retention undo acme cleanup-20270110-090000")

COMMAND("hold renew CLUSTER [--pods FILE] [--days N] [--alias HOST]",
	"protects the images of a Kubernetes cluster's pods from deletion for N days (default "
	"7); FILE is the output of `kubectl get pods -A -o json`, or `-` for standard input, "
	"and can be omitted in a pod",
	hold_renew,
	"--pods the cluster's pods as JSON, or `-` for standard input\n"
	"--days how long the holds last (default 7)\n"
	"--alias another HOST[:PORT] of the registry in image names, such as a second site's\n"
	"$ hold renew production --pods pods.json")
COMMAND("hold clusters", "lists the clusters that renew holds", hold_clusters,
	"$ hold clusters")
COMMAND("hold retire CLUSTER", "stops expecting renewals from a cluster", hold_retire,
	"$ hold retire staging")

COMMAND("quota show TARGET", "shows the storage in use and its limits", quota_show,
	"$ quota show acme")
COMMAND("quota set TARGET [--size SIZE] [--warn-size SIZE] [--versions COUNT]",
	"changes the given limits and keeps the others; SIZE is a size such as 50G, and "
	"`none` removes a limit; only site administrators set the quota of an account",
	quota_set,
	"--size reject pushes above this size\n"
	"--warn-size warn above this size\n"
	"--versions the maximum number of versions\n"
	"$ quota set acme --size 50G --warn-size 40G")

#define WEBHOOK_OPTIONS                                                                \
	"--format github (default), harbor, slack, teams, feishu, dingtalk, wecom or " \
	"heartbeat\n--language the language of chat messages: en (default) or zh\n"
COMMAND("webhook list TARGET", "lists webhooks", webhook_list, "$ webhook list acme")
COMMAND("webhook show TARGET ID", "shows a webhook's settings", webhook_show,
	"$ webhook show acme 3")
COMMAND("webhook add TARGET URL [--event EVENT]… [--secret-file FILE] "
	"[--format FORMAT] [--language LANGUAGE]",
	"creates a webhook; TARGET `admin` is the whole registry (`Admin` is an "
	"organization), and `-` reads the URL or the secret from a prompt or standard input",
	webhook_add,
	WEBHOOK_OPTIONS
	"--event an event to deliver (default: package; for chats, also problem)\n"
	"--secret-file the secret that signs each delivery, or `-` to be asked for it\n"
	"$ webhook add acme https://ci.example.org/hook --secret-file -\n"
	"$ webhook add admin - --format slack --event problem")
COMMAND("webhook set TARGET ID [--url URL] [--event EVENT]… [--secret-file FILE] "
	"[--active STATE] [--format FORMAT] [--language LANGUAGE]",
	"changes the given settings of a webhook", webhook_set,
	WEBHOOK_OPTIONS
	"--url the address that receives the deliveries, or `-` to be asked for it\n"
	"--event an event to deliver; these replace the current events\n"
	"--secret-file a file with the new secret, `-` to be asked for it, or `none`\n"
	"--active on or off\n"
	"$ webhook set acme 3 --active off")
COMMAND("webhook ping TARGET ID", "sends a test event to a webhook", webhook_ping,
	"$ webhook ping acme 3")
COMMAND("webhook deliveries TARGET ID [--status STATUS] [--event EVENT] [--guid GUID] "
	"[-L|--limit COUNT]",
	"lists a webhook's delivery attempts, newest first", webhook_deliveries,
	"--status success, failure or pending\n"
	"--event only deliveries of this event, such as package or ping\n"
	"--guid only the attempts of the message with this X-GitHub-Delivery header\n"
	"$ webhook deliveries acme 3 --status failure --limit 5")
COMMAND("webhook redeliver TARGET ID DELIVERY",
	"sends a delivery's message again; if that succeeds, its retries end",
	webhook_redeliver, "$ webhook redeliver acme 3 17")
COMMAND("webhook delete TARGET ID [--dry-run]", "deletes a webhook", webhook_remove,
	"$ webhook delete acme 3")

COMMAND("remote list [OWNER]",
	"lists caches and replication rules; without OWNER, lists your own (site "
	"administrators get all)",
	remote_list, "$ remote list acme")
COMMAND("remote show OWNER ID", "shows the settings and the status of a remote", remote_show,
	"$ remote show acme 2")
COMMAND("remote add OWNER [--cache URL] [--pull URL] [--push URL] [--login FILE] [--auth "
	"METHOD] [--token-url URL] [--ca FILE] [--allow-private-network] [--packages "
	"PATTERN]… [--prune] [--tags PATTERN]… [--interval DURATION] [--replace] [--owner "
	"USERNAME] [--visibility WORD] [--team TEAM] [--mirror HOST] [--max-age DURATION] "
	"[--keep-days N] [--max-size SIZE] [--default-path PATH] [--share-private] "
	"[--prefetch PLATFORM]… [--api-prefix PATH] [--delay DURATION] [--delay-tags "
	"PATTERN]…",
	"creates a cache or a replication rule; --cache also creates the organization OWNER "
	"if needed; the --login FILE (or `-`) contains USERNAME:PASSWORD",
	remote_add,
	"--cache serve this registry's images on demand, and keep copies\n"
	"--pull copy images from this registry\n"
	"--push copy images to this registry\n"
	"--owner cache: the owner of the new organization (default: you)\n"
	"--visibility cache: private, internal or public\n"
	"--mirror cache: also make it the mirror of this host\n" REMOTE_OPTIONS
	"$ remote add hub --cache https://docker.io --visibility internal\n"
	"$ remote add acme --push https://dr.example.org/acme --login -")
COMMAND("remote set OWNER ID [--active STATE] [--url URL] [--login FILE] [--auth METHOD] "
	"[--token-url URL] [--ca FILE] [--allow-private-network STATE] [--packages "
	"PATTERN]… [--prune STATE] [--tags PATTERN]… [--interval DURATION] [--replace "
	"STATE] [--team TEAM] [--max-age DURATION] [--keep-days N] [--max-size SIZE] "
	"[--default-path PATH] [--share-private STATE] [--prefetch PLATFORM]… [--api-prefix "
	"PATH] [--delay DURATION] [--delay-tags PATTERN]… [--dry-run]",
	"changes the given settings; STATE is on or off, and `none` removes a login, a limit "
	"or another optional value",
	remote_update,
	"--active off pauses the remote\n"
	"--url the other registry\n" REMOTE_OPTIONS "$ remote set hub 2 --max-size 200G")
COMMAND("remote test OWNER ID [IMAGE]",
	"checks the connection and the login, and looks up IMAGE (`NAME` or `NAME:TAG`) in "
	"the other registry",
	remote_test, "$ remote test hub 2 alpine:latest")
COMMAND("remote run OWNER ID [NAME]… [--again] [--wait] [--timeout DURATION]",
	"runs a replication rule, or forces a cache to check each tag at its next pull; "
	"--again verifies the target down to the layers and restores what is missing; "
	"--wait fails if any package fails",
	remote_run,
	"--again verify the target down to the layers, and restore what is missing\n"
	"--wait wait for the result, and fail if a package fails\n"
	"--timeout how long to wait\n"
	"$ remote run acme 2 --wait")
COMMAND("remote packages OWNER ID [--state STATE] [-L|--limit COUNT]",
	"lists the progress of a remote's packages; STATE is waiting, running, done or "
	"failing",
	remote_packages,
	"--state waiting, running, done or failing\n"
	"$ remote packages acme 2 --state failing")
COMMAND("remote waiting OWNER ID [-L|--limit COUNT]",
	"lists the images that a cache does not serve yet under their tags", remote_waiting,
	"$ remote waiting hub 2")
COMMAND("remote delete OWNER ID [--purge] [--force] [--dry-run]",
	"deletes a remote; --purge also permanently deletes the packages of a cache",
	remote_remove,
	"--purge also permanently delete the packages of a cache\n"
	"--force override holds and protected tags\n"
	"$ remote delete hub 2 --purge")

COMMAND("mirror list", "lists the registries for which this one is a mirror", mirror_list,
	"$ mirror list")
COMMAND("mirror set HOST [ORG] [--local] [--server-name SERVER-NAME]",
	"mirrors the registry HOST, serving HOST/NAME from the package ORG/NAME; --local "
	"omits the ORG/ prefix; dockerd clients need --server-name",
	mirror_set,
	"--local serve HOST/NAME from the package NAME\n"
	"--server-name the host name under which dockerd reaches this mirror\n"
	"$ mirror set docker.io hub")
COMMAND("mirror delete HOST [--dry-run]", "deletes a mirror and keeps its organization",
	mirror_remove, "$ mirror delete docker.io")

COMMAND("image report OWNER/NAME[:VERSION] [--wait] [--timeout DURATION] [--allow-unchecked]",
	"shows an image's scan, signatures and policy verdict; --wait waits for them, and "
	"exits with 1 if the scan fails or pulls are refused, "
	"and with 2 if the image is not completely scanned",
	image_report,
	"--wait wait for the scan, if there is a scanner, and the verdict; vulnerabilities "
	"cause a failure only through an enforced policy\n"
	"--timeout how long to wait (default 20m)\n"
	"--allow-unchecked exit with 0 even if the image is not scanned, or only partly\n"
	"$ image report acme/web:1.4 --wait")
COMMAND("image vulnerabilities OWNER/NAME[:VERSION] [--severity WORD] [--fixable] "
	"[-L|--limit COUNT]",
	"lists an image's vulnerabilities, most severe first; --severity sets the lowest "
	"severity to list",
	image_vulnerabilities,
	"--severity the lowest severity to list: low, medium, high or critical\n"
	"--fixable only vulnerabilities that an upgrade fixes\n"
	"$ image vulnerabilities acme/web:1.4 --severity high --fixable")
COMMAND("image components OWNER/NAME[:VERSION] [--search TEXT] [-L|--limit COUNT]",
	"lists the software packages that are installed in an image", image_components,
	"--search only components whose name contains TEXT\n"
	"$ image components acme/web:1.4 --search ssl")
COMMAND("image sbom OWNER/NAME[:VERSION]", "prints an image's SBOM in CycloneDX format",
	image_sbom, "$ image sbom acme/web:1.4")
COMMAND("image scan OWNER/NAME[:VERSION]", "queues a new scan of an image", image_scan,
	"$ image scan acme/web:1.4")
COMMAND("compare OWNER/NAME:VERSION OTHER [--platform PLATFORM] [--no-files] "
	"[-L|--limit COUNT]",
	"shows the vulnerabilities, components, configuration and files that differ between "
	"two versions. OTHER is a VERSION of the same package, or OWNER/NAME:VERSION",
	compare_versions,
	"--platform compare only this platform, such as linux/arm64\n"
	"--no-files skip the files, for which the registry must read every layer\n"
	"--limit print at most COUNT rows of each table (default: 50)\n"
	"$ compare acme/web:1.4 acme/staging/web:1.5\n"
	"$ compare acme/web:1.4 1.5 --no-files --jq .verdict")

COMMAND("find NAME [--owner TARGET] [--below NUMBER] [--type TYPE] [--vulnerability] "
	"[--running] [--tagged] [--pulled-within DURATION] [--allow-unchecked]",
	"lists the images that contain the component or vulnerability NAME (exact match); "
	"vulnerability IDs other than CVE and GHSA need --vulnerability; "
	"exits with 2 if a scan is missing, partial or outdated",
	command_find,
	"--owner search only this account or package (default: the packages that you can "
	"read, or all for a site administrator)\n"
	"--below only versions of the component that are lower\n"
	"--type only components of this type, such as deb\n"
	"--vulnerability NAME is the ID of a vulnerability\n" IN_USE_OPTIONS
	"--allow-unchecked exit with 0 even if the search may have missed a match\n"
	"$ find CVE-2021-44228 --running\n"
	"$ find log4j-core --below 2.17.0 --owner acme")
COMMAND("security [--owner LOGIN]",
	"summarizes the findings, scans and signatures of all packages that you can read",
	command_security,
	"--owner only the packages of this user or organization\n"
	"$ security --owner acme")

COMMAND("policy show TARGET", "prints the pull policy as JSON", policy_show,
	"$ policy show acme")
COMMAND("policy set TARGET [--file FILE] [--mode MODE] [--dry-run]",
	"replaces the pull policy with the JSON in FILE (or `-`); MODE is audit or enforce",
	policy_set,
	"--file a policy as `policy show` prints it; without it, only the mode changes\n"
	"--mode audit only reports violations; enforce refuses pulls\n"
	"$ policy set acme --file policy.json --mode audit\n"
	"$ policy set acme --mode enforce --dry-run")
COMMAND("policy violations TARGET [--running] [--tagged] [--pulled-within DURATION]",
	"lists the images that violate a pull policy, even if it is in audit mode",
	policy_violations, IN_USE_OPTIONS "$ policy violations acme --running")
COMMAND("policy delete TARGET [--dry-run]", "deletes the pull policy", policy_delete,
	"$ policy delete acme")

#define BLOCK_SCOPE "--owner the blocks of this account\n--site the site's blocks\n"
#define BLOCK_FILE  "--file read digests or tags from FILE (or `-`), such as an advisory\n"
COMMAND("block add [IMAGE]… [--file FILE] [--owner OWNER] [--site] --reason TEXT [--revert] "
	"[--dry-run]",
	"shows who has the images, and refuses all further pulls and copies of them; with "
	"--yes, it blocks first; IMAGE is OWNER/NAME:TAG, or the digest of an index, an image "
	"or a layer",
	block_add,
	BLOCK_FILE BLOCK_SCOPE
	"--reason what clients are told\n"
	"--revert return cached tags to their previous images\n"
	"$ block add --site --file advisory.txt --reason GHSA-69fq-xp46-6x23 --revert\n"
	"$ block add acme/app:1.4 --owner acme --reason 'corrupts data'")
COMMAND("block show [IMAGE]… [--file FILE] [--owner OWNER] [--site]",
	"lists the images that a block stops or would stop, who pulled them and the clusters "
	"that run them",
	block_show, BLOCK_FILE BLOCK_SCOPE "$ block show --site --file advisory.txt")
COMMAND("block list [--owner OWNER] [--site]", "lists blocked digests", block_list,
	BLOCK_SCOPE "$ block list --owner acme")
COMMAND("block lift [IMAGE]… [--file FILE] [--owner OWNER] [--site] [--dry-run]",
	"lifts the blocks of these digests", block_lift,
	BLOCK_FILE BLOCK_SCOPE "$ block lift acme/app:1.4 --owner acme")

COMMAND("signer list OWNER", "lists the keys and identities whose signatures OWNER trusts",
	signer_list, "$ signer list acme")
COMMAND("signer show OWNER NAME", "shows the details of a signer", signer_show,
	"$ signer show acme release")
COMMAND("signer set OWNER NAME [--key FILE] [--issuer URL] [--identity PATTERN] "
	"[--trusted-root FILE] [--source PATTERN]… [--source-id ID]… [--source-owner-id ID]… "
	"[--source-ref PATTERN]… [--dry-run]",
	"creates or replaces a signer, with a cosign public key or a keyless identity",
	signer_set,
	"--key a cosign public key\n"
	"--issuer keyless: the OIDC issuer in the certificate\n"
	"--identity keyless: the identity in the certificate\n"
	"--trusted-root keyless: the Sigstore trusted root, as JSON\n"
	"--source keyless: the URL of the repository whose job signed (default: any of the "
	"identity's owner)\n"
	"--source-id keyless: the numeric ID of that repository\n"
	"--source-owner-id keyless: the numeric ID of its owner\n"
	"--source-ref keyless: the Git ref that the job ran on\n"
	"$ signer set acme release --key cosign.pub")
COMMAND("signer delete OWNER NAME [--dry-run]", "deletes a signer", signer_remove,
	"$ signer delete acme release")

COMMAND("scanner list", "lists the scanners and the length of their queue", scanner_list,
	"$ scanner list")
COMMAND("scanner add NAME [--replace]",
	"registers a scanner and prints its token; --replace gives an existing scanner a new "
	"token",
	scanner_add,
	"--replace give an existing scanner a new token\n"
	"$ scanner add scanner-2")
COMMAND("scanner delete NAME [--dry-run]", "deletes a scanner and keeps its results",
	scanner_remove, "$ scanner delete scanner-2")

COMMAND("kubernetes list", "lists the clusters whose pods pull without a Secret",
	kubernetes_list, "$ kubernetes list")
COMMAND("kubernetes set AUDIENCE [--robot ROBOT] [--namespace PATTERN]… "
	"[--service-account PATTERN]… [--issuer URL] [--keys FILE]",
	"registers kubectl's current cluster or updates its keys, and sets which pods "
	"pull as the robot; with --issuer, the keys come from FILE or from that URL",
	kubernetes_set,
	"--robot the robot whose access the pods get\n"
	"--namespace only pods in these namespaces\n"
	"--service-account only pods with these service accounts\n"
	"--issuer the cluster's issuer, instead of asking kubectl\n"
	"--keys the issuer's public keys, as a JWKS\n"
	"$ kubernetes set production --robot acme/deploy --namespace 'shop-*'")
COMMAND("kubernetes delete AUDIENCE [--issuer URL] [--dry-run]",
	"deletes a cluster's issuer, which ends its access at once", kubernetes_remove,
	"--issuer select one of several clusters with this audience\n"
	"$ kubernetes delete production")

COMMAND("issuer list", "lists the OpenID Connect providers", issuer_list, "$ issuer list")
COMMAND("issuer show ID", "shows a provider with its rules", issuer_show, "$ issuer show 1")
COMMAND("issuer add URL --audience TEXT [--rules FILE] [--keys FILE]",
	"registers an OpenID Connect provider, and tests it", issuer_add,
	ISSUER_OPTIONS "$ issuer add https://id.example.org --audience packhouse")
COMMAND("issuer set ID [--issuer URL] [--audience TEXT] [--rules FILE] [--keys FILE] "
	"[--enabled STATE] [--dry-run]",
	"changes the given settings of a provider", issuer_set,
	ISSUER_OPTIONS "--enabled on or off\n"
		       "--issuer the corrected URL of the provider\n"
		       "$ issuer set 1 --rules rules.json")
COMMAND("issuer test ID", "fetches a provider's discovery document and keys", issuer_test,
	"$ issuer test 1")
COMMAND("issuer delete ID [--dry-run]",
	"deletes a provider, and revokes the tokens and sessions obtained through it",
	issuer_remove, "$ issuer delete 1")

COMMAND("github link ORG [--url URL]",
	"prints a link that fills in the registration of a GitHub App for this registry",
	github_link,
	"--url your GitHub Enterprise Server (default: https://github.com)\n"
	"$ github link acme")
COMMAND("github connect [ORG]… [--app-id ID] [--client-id ID] [--client-secret FILE] "
	"[--private-key FILE] [--url URL] [--no-ci] [--enterprise SLUG] [--max-age DURATION]",
	"tests and stores the connection to GitHub, for sign-in, sync and CI jobs; whatever "
	"is omitted stays as it is",
	github_connect,
	"--app-id the App ID, from the App's settings\n"
	"--client-id the App's client ID\n"
	"--client-secret a file with a client secret, or `-` to be asked for it\n"
	"--private-key the .pem file with a private key\n"
	"--url your GitHub Enterprise Server (default: https://github.com)\n"
	"--enterprise trust this enterprise's own issuer for GitHub Actions, or `none`\n"
	"--max-age how long a sign-in with GitHub lasts (default: 30d)\n"
	"--no-ci do not add the rules that let the organizations' workflows push; existing "
	"rules stay\n"
	"$ github connect acme --app-id 12 --client-id Iv23 --client-secret - "
	"--private-key app.pem")
COMMAND("github show", "shows the connection to GitHub", github_show, "$ github show")
COMMAND("github test", "checks the connection to GitHub, and names whatever is missing",
	github_test, "$ github test")
COMMAND("github disconnect [--dry-run]",
	"ends sign-in with GitHub and the sync from it, and deletes its rules for CI jobs",
	github_disconnect, "$ github disconnect")

COMMAND("directory list", "lists the LDAP directories and the state of their sync",
	directory_list, "$ directory list")
COMMAND("directory show ID", "shows a directory's settings and the result of its last sync",
	directory_show, "$ directory show 1")
COMMAND("directory add URL [--kind KIND] [--base-dn DN] [--bind-dn DN] [--bind-password "
	"FILE] [--ca FILE] [--user-filter FILTER] [--login-attribute NAME] [--group-base-dn"
	" DN] [--group-filter FILTER] [--link-by-username STATE] [--sync-interval DURATION]"
	" [--renewal-limit DURATION] [--enabled STATE]",
	"adds an LDAP directory; --kind (openldap or active_directory) and --base-dn are "
	"required; the --bind-password FILE can be `-`",
	directory_add,
	"--kind openldap or active_directory\n" DIRECTORY_OPTIONS
	"$ directory add ldaps://example.org --kind openldap --base-dn dc=example,dc=org")
COMMAND("directory set ID [--url URL] [--base-dn DN] [--bind-dn DN] [--bind-password "
	"FILE] [--ca FILE] [--user-filter FILTER] [--login-attribute NAME] [--group-base-dn"
	" DN] [--group-filter FILTER] [--link-by-username STATE] [--sync-interval DURATION]"
	" [--renewal-limit DURATION] [--enabled STATE]",
	"changes the given settings; STATE is on or off, and `none` restores a default",
	directory_update,
	"--url the LDAP server\n" DIRECTORY_OPTIONS "$ directory set 1 --sync-interval 30m")
COMMAND("directory test ID [USERNAME]",
	"checks the connection, and shows the account, groups and roles that USERNAME would"
	" get",
	directory_test, "$ directory test 1 ada")
COMMAND("directory sync ID [--removals N]",
	"syncs a directory and waits for the result; --removals confirms a mass removal",
	directory_sync,
	"--removals confirm a sync that removes this many users\n"
	"$ directory sync 1")
COMMAND("directory delete ID [--dry-run]",
	"deletes a directory with its identities and group mappings", directory_remove,
	"$ directory delete 1")

COMMAND("check [--sample N]",
	"checks the database and the replicas; exits with 1 for findings, "
	"or 2 if it cannot run",
	command_check,
	"--sample compares the replicas of only N partitions\n"
	"$ check --sample 500")
COMMAND("sync [--forges] [--status] [--org LOGIN] [--dry-run] [--prune] [--removals N]",
	"syncs members, teams and repositories with the configured forges", command_sync,
	"--forges runs a sync now\n"
	"--status prints the problems and warnings of the last sync\n"
	"--org limits it to one organization\n"
	"--prune also removes what was added only in Packhouse\n"
	"--removals confirms up to N removals from each organization\n"
	"$ sync --forges --dry-run")
COMMAND("jobs", "lists the keeper's jobs, with their last success, last error and backlog",
	command_jobs, "$ jobs")
COMMAND("reclaim [--dry-run]",
	"frees the disk space of purged images now, which makes earlier backups incomplete",
	command_reclaim, "$ reclaim --dry-run")
COMMAND("settings [PREFIX] [--differences]",
	"lists the settings of the running processes, without secrets", command_settings,
	"--differences lists only the settings on which processes disagree\n"
	"$ settings bucket")

COMMAND("site list", "lists the second sites, with their last report and lag", site_list,
	"$ site list")
COMMAND("site delete NAME [--dry-run]",
	"removes a second site that no longer exists, so that cleanup does not wait for it",
	site_remove, "$ site delete west")

COMMAND("robot list ORG",
	"lists the robots (service accounts) of an organization, with their roles", robot_list,
	"$ robot list acme")
COMMAND("robot show ORG/NAME", "shows a robot and its tokens, without secrets", robot_show,
	"$ robot show acme/deploy")
COMMAND("robot add ORG/NAME [--role ROLE] [--pattern PATTERN] [--create-token] "
	"[--scope SCOPE]… [--days N] [--description TEXT] [--create-packages]",
	"creates a robot with the username ORG+NAME, and optionally its role and its token",
	robot_add,
	"--role read, write or admin; the last two also allow creating matching packages\n"
	"--pattern the packages that the role covers, without ORG/ (default: *)\n"
	"--create-token create a token, and print it\n"
	"--scope what the token allows (default: what the role allows)\n"
	"--days the token expires after N days\n"
	"--description what the robot is for\n"
	"--create-packages allow it to create any package, and make it that package's admin\n"
	"$ robot add acme/ci --role write --pattern 'web/*' --create-token")
COMMAND("robot token ORG/NAME [--scope SCOPE]… [--note TEXT] [--days N]",
	"creates and prints a token for a robot; the default scope is write:packages",
	robot_token, TOKEN_OPTIONS "$ robot token acme/deploy --scope read:packages")
COMMAND("robot delete ORG/NAME [--dry-run]", "deletes a robot and revokes its tokens",
	robot_remove, "$ robot delete acme/deploy")

COMMAND("nodes admit NAME… [--dry-run] [--wait]", "adds storage daemons to the cluster",
	command_nodes, NODES_WAIT "$ nodes admit storage-4")
COMMAND("nodes drain NAME… [--dry-run] [--wait]", "moves the data of daemons to the others",
	command_nodes, NODES_WAIT "$ nodes drain storage-4")
COMMAND("nodes keep NAME… [--dry-run] [--wait]",
	"returns draining or marked-out daemons to service", command_nodes,
	NODES_WAIT "$ nodes keep storage-4")
COMMAND("nodes out NAME… [--dry-run] [--wait]",
	"rebuilds the data of daemons from other replicas", command_nodes,
	NODES_WAIT "$ nodes out storage-4")
COMMAND("nodes remove NAME… [lose=N] [--dry-run] [--wait]",
	"drains and removes daemons; lose=N accepts the loss of N layers", command_nodes,
	NODES_WAIT "$ nodes remove storage-4")
COMMAND("nodes replicas N [--dry-run] [--wait]", "changes the number of replicas",
	command_nodes, NODES_WAIT "$ nodes replicas 3")
COMMAND("nodes set NAME [weight=N] [host=NAME]",
	"sets a daemon's weight (a percentage of its normal share) or its host", command_nodes,
	"$ nodes set storage-4 weight=50")
COMMAND("nodes pause [--out] DURATION", "pauses rebalancing", command_nodes,
	"--out pause the marking out of unreachable daemons instead\n$ nodes pause 2h")
COMMAND("nodes resume", "ends both kinds of pause", command_nodes, "$ nodes resume")
COMMAND("nodes", "lists the storage daemons and shows the progress of rebalancing",
	command_nodes, "$ nodes")
COMMAND("bucket status", "shows the mode, the statistics and the last error of the bucket",
	command_bucket_status, "$ bucket status")
COMMAND("status",
	"lists the registry's problems, with a remedy for each; exits with 1 if one "
	"needs action",
	command_status, "$ status")
COMMAND("problem fix CODE", "applies the remedy of a problem that waits for your decision",
	problem_fix, "$ problem fix disabled_by_restore")
COMMAND("problem dismiss CODE",
	"marks a problem as intended, so that it fails no status and causes no alert until "
	"it recurs or gets worse",
	problem_dismiss, "$ problem dismiss backup_old")
COMMAND("problem undismiss CODE", "undoes the dismissal of a problem", problem_undismiss,
	"$ problem undismiss backup_old")
COMMAND("audit list [ORG] [--search PHRASE] [-L|--limit COUNT] [--follow] [--after ID]",
	"lists ORG's audit log, newest first; without ORG, lists your own (site "
	"administrators get the registry's log)",
	audit_list,
	"--search words and qualifiers, such as actor:ada or action:package.delete\n"
	"--follow print all events, or the last COUNT, oldest first, and wait for more\n"
	"--after with --follow, resume after the event with this ID; 0 is the start\n"
	"$ audit list acme --search actor:ada --limit 20\n"
	"$ audit list acme --follow --limit 10")

COMMAND("sign-in show", "shows the site's sign-in policy", sign_in_show, "$ sign-in show")
COMMAND("sign-in set [--passwords STATE] [--emergency USERNAME]… [--invitations STATE] "
	"[--strong-passwords STATE] "
	"[--two-factor WHO] "
	"[--device-login STATE] [--max-sign-in-age DURATION] [--max-token-lifetime DURATION] "
	"[--dry-run]",
	"changes the given settings; STATE is on or off, --emergency replaces the list of "
	"accounts, and `none` removes a limit or the list",
	sign_in_set,
	"--passwords whether users can sign in with a password\n"
	"--strong-passwords whether the API refuses guessable new passwords\n"
	"--emergency accounts that can always use their password\n"
	"--two-factor who must use two-factor sign-in: optional, administrators or everyone\n"
	"--device-login whether users can approve `packhouse login` in a browser\n"
	"--invitations whether an invitation can create an account\n" LIMIT_OPTIONS
	"$ sign-in set --passwords off --emergency admin")
COMMAND("sign-in secret URL FILE",
	"replaces an issuer's client secret and keeps its other settings; FILE can be `-`",
	sign_in_secret, "$ sign-in secret https://id.example.org secret.txt")
COMMAND("sign-in renewal URL STATE [--interval DURATION] [--max-age DURATION] [--consent] "
	"[--no-offline-scope]",
	"turns the background renewal of an issuer's sign-ins on or off; users must sign in "
	"again after --max-age, and --consent makes the provider ask for their consent",
	sign_in_renewal,
	"--interval how often a sign-in is renewed\n"
	"--max-age when users must sign in again\n"
	"--consent make the provider ask for the user's consent\n"
	"--no-offline-scope do not request the scope offline_access\n"
	"$ sign-in renewal https://id.example.org on")

COMMAND("user list [TEXT] [--state STATE]",
	"lists all users, or those whose username or name contains TEXT", user_list,
	"--state active, suspended, blocked, sign_in_due or not_verified\n"
	"$ user list ada")
COMMAND("user show USERNAME", "shows a user's profile and state", user_show, "$ user show ada")
COMMAND("user add USERNAME [--email ADDRESS] [--name NAME] [--admin]",
	"creates a user, and prints a one-time link for setting the password", user_add,
	"--email the user's email address\n"
	"--name the display name\n"
	"--admin make the user a site administrator\n"
	"$ user add ada --email ada@example.org")
COMMAND("user password USERNAME", "prints a new one-time link for setting a user's password",
	user_password, "$ user password ada")
COMMAND("user reset-two-factor USERNAME [--dry-run]",
	"removes a user's authenticator and recovery codes (2FA), and ends the user's sessions",
	user_reset_two_factor, "$ user reset-two-factor ada")
COMMAND("user logout USERNAME", "ends all browser sessions of a user; tokens stay valid",
	user_logout, "$ user logout ada")
COMMAND("user rename USERNAME NEW [--dry-run]",
	"changes a username; the old name redirects to the new one", user_rename,
	"$ user rename ada ada-l")
COMMAND("user release USERNAME [--dry-run]",
	"frees a former username, or that of a suspended or blocked user, for a new account",
	user_release, "$ user release bob")
COMMAND("user suspend USERNAME [--reason TEXT] [--dry-run]",
	"suspends a user, so that the registry rejects all of the user's requests",
	user_suspend,
	"--reason why the user is suspended\n"
	"$ user suspend bob --reason 'left the company'")
COMMAND("user resume USERNAME [--dry-run]", "lifts a user's suspension", user_resume,
	"$ user resume bob")
COMMAND("user promote USERNAME [--auditor] [--dry-run]",
	"grants a user the site administrator role", user_promote,
	"--auditor grant the read-only auditor role instead\n"
	"$ user promote ada")
COMMAND("user demote USERNAME [--auditor] [--dry-run]",
	"removes the site administrator role from a user", user_demote,
	"--auditor remove the auditor role instead\n"
	"$ user demote ada")
COMMAND("user delete USERNAME [--force] [--dry-run]", "deletes a user and the user's packages",
	user_remove,
	"--force override holds and protected tags\n"
	"$ user delete bob --dry-run")

COMMAND("org list", "lists all organizations", org_list, "$ org list")
COMMAND("org add ORG --owner USERNAME",
	"creates an organization with the given user as its owner", org_add,
	"--owner the first owner\n"
	"$ org add acme --owner ada")
COMMAND("org show ORG", "shows an organization's profile, and its settings to members",
	org_show, "$ org show acme")
COMMAND("org set ORG [--name NAME] [--description TEXT] [--email ADDRESS] [--base-role ROLE] "
	"[--members-create STATE] [--allow-visibility WORD]… [--visibility WORD] "
	"[--inherit STATE] [--require-sso STATE] [--dry-run]",
	"changes the given settings; STATE is on or off", org_set,
	"--name the display name\n"
	"--description the text on the organization's page\n"
	"--email the contact address\n"
	"--base-role the role of members on all repositories: none, read, write or admin\n"
	"--members-create whether members can create packages\n"
	"--allow-visibility a visibility that packages can have\n"
	"--visibility the visibility of new packages\n"
	"--inherit whether new packages inherit access from their repository\n"
	"--require-sso whether members must use single sign-on\n"
	"$ org set acme --description 'Our images' --members-create off")
COMMAND("org members ORG", "lists the members of an organization and their roles", org_members,
	"$ org members acme")
COMMAND("org join ORG USERNAME [--owner] [--member] [--dry-run]",
	"adds a user to an organization as a member, or as an owner with --owner", org_join,
	"--owner make the user an owner\n"
	"--member demote an owner to member\n"
	"$ org join acme bob")
COMMAND("org leave ORG USERNAME [--dry-run]",
	"removes a user from an organization, with all access that the membership granted",
	org_leave, "$ org leave acme bob")
COMMAND("org invite ORG [--owner] [--team TEAM]… [--email ADDRESS] [--expires-in DURATION]",
	"prints a one-time link with which a person joins an organization and its teams; "
	"ADDRESS is only a label",
	org_invite,
	"--owner invite the person as an owner\n"
	"--team a team that the person joins\n"
	"--email a label for the invitation; no email is sent\n"
	"--expires-in how long the link is valid\n"
	"$ org invite acme --team frontend")
COMMAND("org invitations ORG", "lists the pending invitations of an organization",
	org_invitations, "$ org invitations acme")
COMMAND("org uninvite ORG ID [--dry-run]", "revokes an invitation", org_uninvite,
	"$ org uninvite acme 4")
COMMAND("org limits ORG [--max-sign-in-age DURATION] [--max-token-lifetime DURATION] "
	"[--dry-run]",
	"shows or changes an organization's time limits; `none` removes a limit", org_limits,
	LIMIT_OPTIONS "$ org limits acme --max-token-lifetime 90d")
COMMAND("org delete ORG [--force] [--dry-run]", "deletes an organization and its packages",
	org_remove,
	"--force override holds and protected tags\n"
	"$ org delete acme --dry-run")

COMMAND("team list ORG", "lists the teams of an organization", team_list, "$ team list acme")
COMMAND("team add ORG/TEAM [--secret] [--slug SLUG]",
	"creates a team; a secret team is visible only to its members and the organization's "
	"owners",
	team_add,
	"--secret hide the team from other members of the organization\n"
	"--slug the team's identifier in commands and URLs; by default, it is generated\n"
	"$ team add acme/frontend")
COMMAND("team show ORG/TEAM", "shows a team's name, visibility and size", team_show,
	"$ team show acme/frontend")
COMMAND("team members ORG/TEAM", "lists the members of a team and their roles", team_members,
	"$ team members acme/frontend")
COMMAND("team join ORG/TEAM USERNAME [--maintainer] [--member] [--dry-run]",
	"adds a user to a team and to its organization", team_join,
	"--maintainer let the user manage the team's members\n"
	"--member demote a maintainer to member\n"
	"$ team join acme/frontend bob")
COMMAND("team leave ORG/TEAM USERNAME [--dry-run]", "removes a user from a team", team_leave,
	"$ team leave acme/frontend bob")
COMMAND("team delete ORG/TEAM [--dry-run]", "deletes a team", team_remove,
	"$ team delete acme/frontend")

COMMAND("group list [ORG|ORG/TEAM] [--site-admin] [--auditor]",
	"lists the groups of identity providers that are mapped to an organization, a team or "
	"the site administrator role",
	group_list,
	"--site-admin list the groups of site administrators\n"
	"--auditor list the groups of auditors\n"
	"$ group list acme")
COMMAND("group map GROUP [ORG|ORG/TEAM] [--role ROLE] [--site-admin] [--auditor] "
	"[--issuer URL] [--dry-run]",
	"grants the users in a group a role in ORG (member or owner) or ORG/TEAM (member or "
	"maintainer), or makes them site administrators",
	group_map,
	"--role member (default), owner or maintainer\n"
	"--site-admin make the group's users site administrators\n"
	"--auditor make the group's users auditors\n"
	"--issuer the identity provider, if there are several\n"
	"$ group map web-developers acme/frontend")
COMMAND("group unmap GROUP [ORG|ORG/TEAM] [--site-admin] [--auditor] "
	"[--issuer URL] [--dry-run]",
	"deletes a mapping, and the roles that users had only through it", group_unmap,
	"--site-admin the mapping to the site administrator role\n"
	"--auditor the mapping to the auditor role\n"
	"--issuer the identity provider, if there are several\n"
	"$ group unmap web-developers acme/frontend")
COMMAND("group show [USERNAME]",
	"shows the groups that identity providers last reported for you or for a user",
	group_show, "$ group show ada")
COMMAND("group dormant ORG",
	"lists the direct roles of users whose membership a mapping has ended, which return "
	"with the membership",
	group_dormant, "$ group dormant acme")
COMMAND("group forget ORG ID [--dry-run]",
	"deletes a dormant grant, so that it does not return", group_forget,
	"$ group forget acme 1")

COMMAND("token list [USERNAME]",
	"lists a user's tokens, without secrets; without USERNAME, lists your own (site "
	"administrators get all tokens)",
	token_list, "$ token list")
COMMAND("token add [USERNAME] [--scope SCOPE]… [--note TEXT] [--days N]",
	"creates and prints a token, which is the password for `docker login`; the default "
	"scope is write:packages",
	token_add, TOKEN_OPTIONS "$ token add --note laptop --days 90")
COMMAND("token revoke ID [--keep-derived] [--dry-run]",
	"revokes a token and those that it created for the same account, and lists the others "
	"that it created; `packhouse token list` shows the IDs",
	token_revoke,
	"--keep-derived revoke only this token, for example because you have replaced it\n"
	"$ token revoke 12")

COMMAND("delegation list [--org ORG] [--user USERNAME] [--creator USERNAME] [--state STATE] "
	"[--kind KIND]",
	"lists objects (tokens, webhooks, remotes, aliases, image holds, password links) "
	"that use their creator's permissions",
	delegation_list,
	DELEGATION_OPTIONS "--creator only those that this user created\n"
			   "--state only those in this state, such as disabled\n"
			   "--kind only those of this kind, such as webhook\n"
			   "$ delegation list --org acme --state disabled")
COMMAND("delegation takeover ID… [--org ORG] [--user USERNAME]",
	"transfers delegations to you, which re-enables those that are disabled",
	delegation_takeover, DELEGATION_OPTIONS "$ delegation takeover webhook-3 --org acme")
COMMAND("delegation revoke ID… [--org ORG] [--user USERNAME] [--dry-run]",
	"permanently revokes delegations", delegation_revoke,
	DELEGATION_OPTIONS "$ delegation revoke token-12 --org acme")

COMMAND("repo list OWNER",
	"lists an account's source repositories and the teams and direct collaborators of "
	"each; a collaborator's role may come from a team",
	repo_list, "$ repo list acme")
COMMAND("repo show OWNER/NAME",
	"shows a source repository with its teams and direct collaborators", repo_show,
	"$ repo show acme/web")
COMMAND("repo add OWNER/NAME [--source URL] [--visibility WORD] [--team TEAM=ROLE]… "
	"[--user USERNAME=ROLE]… [--lower] [--dry-run]",
	"creates or updates a source repository; pushing an image whose source label matches "
	"--source links the package to this repository",
	repo_add,
	"--source the URL in the label org.opencontainers.image.source\n"
	"--visibility private, internal or public\n"
	"--team give a team the role read, triage, write, maintain or admin\n"
	"--user give a user such a role\n" LOWER_OPTION
	"$ repo add acme/web --source https://git.example.org/acme/web --team frontend=write")
COMMAND("repo accept OWNER/NAME ID --issuer URL [--owner] [--name NAME] [--dry-run]",
	"accepts CI jobs of the repository that has this ID at the forge, in place of the one "
	"that had its name before; the ID `none` lets the next job set the ID",
	repo_accept,
	"--issuer the URL of the CI platform's issuer\n"
	"--owner replace the ID of the repository's owner instead\n"
	"--name the name at the forge, if it differs from the one here\n"
	"$ repo accept acme/web 2002 --issuer https://token.actions.githubusercontent.com")
COMMAND("repo delete OWNER/NAME [--dry-run]",
	"deletes a source repository; its packages are unlinked and remain", repo_remove,
	"$ repo delete acme/web")

COMMAND("import SOURCE… [--to OWNER] [--login FILE] [--kind KIND] [--api URL] "
	"[--api-prefix PATH] [--in-place ROOT] [--create-users] [--accept-user NAME]… "
	"[--issuer URL] [--write-config FILE] "
	"[--robot-secrets FILE] [--robot-tokens FILE] [--replace] "
	"[--tagged-only] [--untagged] [--signatures REPOSITORY]… [--prune] [--keep-access] "
	"[--former-host HOST] [--verify] [--accept-unchecked IDS]… [--dry-run]",
	"copies images and settings from ghcr.io, Docker Hub, Harbor or another registry; "
	"reruns copy only what is new",
	command_import,
	"--to the account that receives the images\n"
	"--login a file with the credentials for the source\n"
	"--kind the type of the source, if it is not detected: "
	"github, hub, harbor or registry\n"
	"--api the address of the source's own API\n"
	"--api-prefix the path before /v2/ in the source\n"
	"--in-place use the source's layers where they are, below this path in the bucket\n"
	"--create-users create the accounts of users who do not exist here\n"
	"--accept-user give this Harbor user the account that another Harbor user had\n"
	"--issuer map the groups of Harbor projects, which this identity provider reports\n"
	"--write-config copy no images, but write Harbor's configuration "
	"as a file for `apply`\n"
	"--robot-secrets let robots keep their Harbor logins, "
	"with this export of their hashes\n"
	"--robot-tokens write the new tokens of imported robots to this file\n"
	"--replace overwrite tags that differ here\n"
	"--tagged-only omit the untagged images of GitHub or Harbor\n"
	"--untagged fail unless the source can list its untagged images\n"
	"--signatures search this repository of the source "
	"for signatures of images in the others\n"
	"--prune remove the access that the source has revoked; no image is deleted\n"
	"--keep-access keep that access, and stop reporting it\n"
	"--former-host the host that earlier imports named, if the source has moved\n"
	"--verify change nothing, and fail if anything is missing, "
	"unchecked or more visible here\n"
	"--accept-unchecked let --verify pass despite the unchecked items with these IDs\n"
	"$ import ghcr.io/acme --login login.txt --dry-run")

COMMAND("apply FILE… [--name NAME] [--prune] [--take-over] [--dry-run] [--skip-secrets] "
	"[--allow-unchecked] [--require-validation]",
	"configures the registry from YAML or JSON files, directories or `-`; --prune deletes "
	"what the configuration NAME no longer declares; --dry-run exits with 2 if there are "
	"changes",
	command_apply,
	"--name the configuration's name, which marks the objects that it manages\n"
	"--prune delete the objects that this configuration no longer declares\n"
	"--take-over change or prune objects that another configuration manages or needs\n"
	"--skip-secrets in a dry run, neither read nor compare secrets\n"
	"--allow-unchecked continue if the registry's trial run does not finish\n"
	"--require-validation change nothing in that case, which is the default\n"
	"$ apply registry.yaml --dry-run")
COMMAND("export [ORG]… [--packages] [--schema]",
	"prints the configuration as a file for `apply`; --packages adds the settings of "
	"single packages, and --schema prints the file's JSON Schema instead",
	command_export,
	"--packages add the settings of single packages\n"
	"--schema print the JSON Schema of the file format\n"
	"$ export acme")

COMMAND("completion SHELL", "prints the completion script for bash or zsh", command_completion,
	"$ completion bash")
COMMAND("api PATH [-X|--method METHOD] [-f|--raw-field KEY=TEXT]… [-F|--field KEY=VALUE]… "
	"[--data JSON] [--input FILE] [-H|--header HEADER]… [-i|--include] [--paginate]",
	"sends a REST API request and prints the response; the options are a subset of "
	"those of `gh api`, plus --data",
	command_api,
	"--method the HTTP method (default: GET, or POST with a body or fields)\n"
	"--raw-field add a string to the body; KEY[] appends, and KEY[SUBKEY] sets a member\n"
	"--field the same, but converts integers, true, false and null, and reads @FILE\n"
	"--data the request body; fields then go into the query, as with GET\n"
	"--input read the request body from a file, or `-` for standard input\n"
	"--header add a request header, as 'NAME: VALUE'\n"
	"--include print the status line and the headers\n"
	"--paginate follow the links to all further pages\n"
	"$ api orgs/acme/members --paginate --jq '.[].login'\n"
	"$ api orgs/acme -X PATCH -f description='Our images'")

#undef COMMAND
