/*
 * The retention evaluator: decides which images of a package are deleted, and why the others
 * stay. The keeper, previews and bulk deletion all use it. Pure; any thread.
 */
#pragma once

#include "metadb/retention/rules.h"
#include "proto/model/digest.h"

enum retention_why {
	/* Deleted: rules release all its tags, or it is untagged and a rule releases it. */
	RETENTION_DELETE,
	/* Kept by a safeguard, regardless of the rules: */
	RETENTION_HELD,	     /* a cluster runs it */
	RETENTION_IMMUTABLE, /* it has an immutable tag */
	RETENTION_PROTECTED, /* it has a protected tag */
	RETENTION_YOUNG,
	RETENTION_POPULAR,
	RETENTION_TOO_MANY, /* parts or holders to find out whether it is in use */
	RETENTION_LAST,	    /* no other tagged version would be left */
	RETENTION_PART,	    /* it has tags of its own, but belongs to an image that stays */
	/* Kept by the rules: */
	RETENTION_NO_RULE, /* no rule matches it, or one of its tags */
	RETENTION_NEWEST,
	RETENTION_PUSHED,
	RETENTION_PULLED,
	RETENTION_ORDER_UNKNOWN, /* it may be among the newest */
	RETENTION_IN_USE,	 /* it was pulled within the minimum age */
	RETENTION_PAUSED,	 /* its last pull may be unknown */
};
#define RETENTION_REASONS (RETENTION_PAUSED + 1)
extern const char *const retention_reason_names[];

/* Must it stay even if a cascade would delete it? */
static inline bool retention_guarded(enum retention_why why)
{
	return why >= RETENTION_HELD && why <= RETENTION_TOO_MANY;
}

/* In addition to enum retention_kinds: */
#define RETENTION_CHILD	 4u   /* an index lists the version */
#define RETENTION_ORPHAN 256u /* it has no tag, and only deleted indexes list it */
/* A runnable image or a chart whose only tags are names such as sha256-HEX.sig. */
#define RETENTION_RESERVED_TAGS 512u
/* An import or a pull rule was the last to push it (remotes/push_order.sql): */
#define RETENTION_COPIED \
	1024u /* `sequence` is its time at the source, and IDs cannot break a tie */
#define RETENTION_UNORDERED 2048u /* it is unknown; with both, at most `sequence` */
#define RETENTION_RESTORED  4096u /* it is held, but only for the week after a restore */

/* Each group has its own count of the newest, so that the others never displace an image. */
enum retention_group {
	GROUP_IMAGE,
	GROUP_PLATFORM, /* of an index that has not been pushed yet, or that was deleted */
	GROUP_CACHE,
	GROUP_ACCESSORY,
	RETENTION_GROUPS,
};

/* A row of image_versions(); images/images.sql defines image, part and holder. */
struct retention_image {
	int64_t id;
	struct digest digest;
	unsigned kinds;
	bool held, popular;
	bool unchecked; /* RETENTION_TOO_MANY */
	bool part;	/* loaded only for a bulk deletion of parts */
	bool attached;	/* to a subject that is live or in another package */
	/* A signature, an attestation or the like; an image of its own without a subject. */
	bool accessory;
	const char *tags;  /* space-separated; "": none */
	int64_t sequence;  /* orders by age: last pushed or tagged, in Unix microseconds */
	int64_t created;   /* first pushed, in Unix microseconds */
	int64_t pushed_at; /* last pushed, tagged or untagged, in Unix seconds */
	int64_t pulled_at; /* it or a part, also by a HEAD request; 0: never */
	const int64_t *holders;
	size_t holders_count;

	/* The result. The image also inherits the use of its holders. */
	enum retention_why why;
	bool expired;			   /* rules would delete it if nothing else kept it */
	const struct retention_rule *rule; /* the matching rule, or NULL */
	const char *tag;		   /* the tag that keeps it, or NULL */
	bool ignore_pulls;		   /* the rules of all its tags do */
	bool matched;			   /* a rule matches it, or at least one of its tags */
	bool released;			   /* and none of that rule's keep conditions applies */
	const char *other_tag;		   /* of a matched image: a tag that no rule matches */
	struct retention_image *unit;	   /* it is counted as this image: itself or a holder */
	enum retention_group group;	   /* its own; it is counted in that of its unit */

	uint32_t series, place;		     /* while it is being counted */
	bool children_checked, recent_child; /* private to bulk.c */
};

/* A package keeps at least one version of the highest standing that it has. */
enum retention_standing {
	STANDING_UNTAGGED,
	STANDING_TAGGED,
	STANDING_TAGGED_IMAGE, /* in GROUP_IMAGE */
};

/* Requires an evaluated image. */
static inline enum retention_standing retention_standing(const struct retention_image *image)
{
	if (*image->tags == '\0' || image->part ||
	    (image->kinds & RETENTION_RESERVED_TAGS) != 0)
		return STANDING_UNTAGGED;
	return image->group == GROUP_IMAGE ? STANDING_TAGGED_IMAGE : STANDING_TAGGED;
}

struct retention_case {
	/* The package's rules, then its owner's. The first rule that matches a tag decides. */
	const struct retention_rules *rules;
	size_t rules_count;
	int64_t at;		       /* the time of the evaluation */
	bool tagged_elsewhere;	       /* a tagged version outside this set is kept */
	bool paused;		       /* pull times may be incomplete */
	bool bulk;		       /* a version can be deleted although its holders stay */
	struct retention_image *image; /* by descending id */
	size_t count, capacity;
	struct retention_progress *progress; /* private; initially NULL */
};

/* The longest minimum age of the documents, or the default if there is none. */
int64_t retention_minimum_age(const struct retention_case *c);

/* The image with this id, or NULL. */
struct retention_image *retention_find(const struct retention_case *c, int64_t id);

/*
 * Does a bounded part of the tag matching. Returns true if it must be called again, and false
 * once the results are filled in. It allocates from the arena.
 */
bool retention_policy_step(struct arena *a, struct retention_case *c);
