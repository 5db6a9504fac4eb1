/*
 * Messages between storage daemons, gateway workers and keepers, as plain structs.
 *
 * A message has one header frame (struct wire_request or struct wire_reply, encoded by
 * proto/wire/frame.h) and 0…16 payload frames, of at most 256 KiB in a request and 1 MiB in a
 * reply. A request also has its id, the sender's epoch, the time left, and an id for the log.
 *
 *   socket                     operations
 *   daemon, control ROUTER     PING RESERVE RELEASE DEL LIST PULL VERIFY, encrypted PUT
 *   daemon, bulk ROUTER        PUT GET
 *   daemon, write ROUTER       the payloads of encrypted PUTs, without a header
 *   keeper ROUTER              ANNOUNCE
 *
 * All operations are idempotent: after a lost reply the client repeats them under a new id.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/base/log.h"
#include "proto/wire/chunk.h"
#include "proto/wire/list.h"
#include "proto/wire/pair.h"
#include "proto/wire/pg_position.h"
#include "proto/wire/stream_tls.h"

/* Written, and the oldest that is read. A peer may be newer: unknown fields are skipped. */
#define WIRE_VERSION	     1
#define WIRE_VERSION_MIN     1

#define WIRE_PAIRS_MAX	     2048 /* of one DEL or one answer of LIST */
#define WIRE_DEADLINE_MAX_MS 600000
#define WIRE_UUID_MAX	     37 /* this and the next ones: texts, with their NUL */
#define WIRE_NAME_MAX	     64
#define WIRE_HOST_MAX	     254
#define WIRE_DISK_ERROR_MAX  256
#define WIRE_ADDRESS_MAX     64 /* "ADDR:PORT"; a numeric address, never a name */
#define WIRE_TEXT_MAX	     128

enum wire_op {
	WIRE_PING = 1,
	WIRE_RESERVE,
	WIRE_PUT,
	WIRE_GET,
	WIRE_DEL,
	WIRE_LIST,
	WIRE_PULL,
	WIRE_VERIFY,
	WIRE_ANNOUNCE,
	WIRE_RELEASE,
	WIRE_OP_END
};
const char *wire_op_name(enum wire_op op); /* "put" */

/* State of a daemon, as bits. */
enum wire_state {
	WIRE_READY = 1,	     /* recovered and serving */
	WIRE_FULL = 2,	     /* no free space above storage.floor: refuses PUT and PULL */
	WIRE_POISONED = 4,   /* the disk is failing: refuses PUT and PULL */
	WIRE_NO_RESERVE = 8, /* too full to reserve space for PostgreSQL */
};

/* Heartbeat of a client: the first message on a connection, then every second. */
struct wire_ping {
	char name[WIRE_NAME_MAX];	  /* name of the client, for the log */
	char cluster_uuid[WIRE_UUID_MAX]; /* "" when not known */
	bool wants_write_offer;
	bool fallback; /* the client serves from a standby, because the primary is down */
	bool healthy;  /* the client belongs to a gateway that can serve every request */
	bool padded;   /* fills a packet of any network, and asks for a reply that does too */
};
/* Where a gateway may send encrypted chunks. */
struct wire_write_offer {
	uint16_t port;			       /* 0: none */
	unsigned char token[PEER_TOKEN_BYTES]; /* valid for one connection */
	bool loopback; /* only this machine can connect, so payloads need no encryption */
};
struct wire_pong {
	char uuid[WIRE_UUID_MAX]; /* of the daemon: another one may have this address now */
	char cluster_uuid[WIRE_UUID_MAX];
	unsigned state; /* enum wire_state */
	uint64_t total, used, free, incarnation;
	struct stream_offer reads; /* where it answers GETs, too */
	struct wire_write_offer writes;
	struct wire_pg_position pg_position; /* highest known */
	bool healthy_gateway; /* one has pinged the daemon in the last few seconds */
	bool padded;
};

/* Answered when all copies are durably deleted; missing ones are ignored. */
struct wire_del {
	struct wire_pairs pairs;
};

/* Fetch a copy from the daemon at `bulk`. Answered when it is verified and durable. */
struct wire_pull {
	struct wire_pair pair; /* with its length */
	char bulk[WIRE_ADDRESS_MAX];
	struct peer_key key; /* of that daemon */
};

/* Sent after reading bad bytes: verify the whole copy, and drop it if it is bad. */
struct wire_verify {
	struct wire_pair pair;
};
struct wire_verified {
	bool dropped;
};

/* Heartbeat of a daemon to its keepers, every second. */
struct wire_announce {
	char uuid[WIRE_UUID_MAX];
	char name[WIRE_NAME_MAX];
	char zone[WIRE_NAME_MAX];
	char host[WIRE_HOST_MAX]; /* storage.host; may be empty */
	char control[WIRE_ADDRESS_MAX];
	char bulk[WIRE_ADDRESS_MAX];
	char cluster_uuid[WIRE_UUID_MAX]; /* of its disk; "" for a new disk */
	uint64_t incarnation;		  /* changes with each start of the daemon */
	unsigned state;			  /* enum wire_state */
	uint64_t total, used, free;
	uint64_t bad;	     /* suspect copies */
	uint64_t reinstated; /* suspect copies that have proved intact, since the start */
	char disk_error[WIRE_DISK_ERROR_MAX]; /* "": the disk works */
	struct wire_pg_position pg_position;  /* highest known */
	bool fenced;			      /* only keepers of release 0.7.0 read it */
	uint32_t slow_us; /* one of twenty users' requests takes longer; 0: not known */
	int64_t keys;	  /* number of the list of keys that it has */
	char token[WIRE_NAME_MAX]; /* cluster.token, by which a new key is believed */
	struct peer_key next_key;  /* which it will have: others are to know it before */
	int64_t filesystem;   /* equal for daemons that share their free space; 0: unknown */
	const char *settings; /* settings_report(), until the keeper has responded; or NULL */
};
#define WIRE_OWED_UNKNOWN UINT32_MAX
/* What a daemon is to do about its key: make the next one and announce it; use that from now
 * on. */
enum wire_new_key { WIRE_KEY_STAYS, WIRE_KEY_MAKE, WIRE_KEY_USE };
/* The header's epoch is the newest map's; 0: none yet. */
struct wire_announced {
	char cluster_uuid[WIRE_UUID_MAX];
	uint32_t node_id; /* row id of the daemon; 0 while it is not registered */
	struct wire_pg_position pg_position; /* the daemon stores it */
	struct peer_list keys;		     /* number 0: nothing new */
	/* Partitions of which it lacks copies, or WIRE_OWED_UNKNOWN. */
	uint32_t owed;
	enum wire_new_key new_key;
};

struct wire_request {
	enum wire_op op;
	uint64_t id;	      /* id of the call; unique on its connection */
	int64_t epoch;	      /* of the sender's map; 0: none */
	uint32_t deadline_ms; /* time left when it was sent, 1…WIRE_DEADLINE_MAX_MS */
	char rq[LOG_RQ_MAX];
	union {
		struct wire_ping ping;
		struct wire_reserve reserve;
		struct wire_release release;
		struct wire_put put;
		struct wire_get get;
		struct wire_del del;
		struct wire_list list;
		struct wire_pull pull;
		struct wire_verify verify;
		struct wire_announce announce;
	};
};

struct wire_reply {
	enum wire_op op; /* of the request */
	uint64_t id;
	int64_t epoch;		  /* highest epoch that the sender knows */
	int status;		  /* 0 or enum err; on failure the part below is all 0 */
	char text[WIRE_TEXT_MAX]; /* more about a failure, for the log */
	union {
		struct wire_pong pong;
		struct wire_reserved reserved; /* also the interim reply to an encrypted PUT */
		struct wire_got got;
		struct wire_listed listed;
		struct wire_verified verified;
		struct wire_announced announced;
	};
};
