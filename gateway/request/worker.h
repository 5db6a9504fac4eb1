/*
 * What handlers may use of their worker process: its loop, clients of database and storage,
 * caches and budgets. One a process; it holds no state that another worker would need.
 *
 * Nothing is added here for a single handler.
 */
#pragma once

#include <stdint.h>

#include "proto/async/buf.h"
#include "proto/async/loop.h"
#include "proto/settings/settings.h"

struct metadb;
struct map_watch;
struct bearer_cache;
struct key_watch;
struct store_client;
struct http_server;
struct bad_copy_reports;
struct cache;
struct download_counter;
struct cidr_list;
struct rate_table;
struct thread_pool;
struct outgoing;
struct issuer_keys;
struct issuer_places;
struct bucket;
struct object_usage;
struct transfer;
struct tls;

struct worker {
	struct loop *loop;
	struct buf_pool *bufs;	    /* the one budget for payload bytes */
	const struct settings *set; /* settings() */
	struct metadb *metadb;
	struct map_watch *map;
	struct key_watch *keys;
	struct bearer_cache *bearer_cache;  /* tokens whose signature was checked */
	struct outgoing *outgoing;	    /* the HTTP client for other servers */
	struct thread_pool *threads;	    /* for long computations; NULL at the end */
	struct thread_pool *hashers;	    /* one thread, for passwords; likewise */
	struct thread_pool *upload_hashers; /* for uploaded bytes; likewise */
	unsigned hashing;		    /* passwords on their way through it */
	struct issuer_keys *issuer_keys;
	struct issuer_places *issuer_places;
	struct store_client *store;
	struct bucket *bucket;		   /* NULL: bucket.url is empty */
	struct object_usage *object_usage; /* likewise */
	struct transfer *transfer;	   /* for writes to the bucket */
	struct bad_copy_reports
		*bad_copies; /* bad and missing copies, to be reported to the keeper */
	struct download_counter *downloads;
	struct pull_recorder *pulls;
	struct cache *blobs;		 /* small ones: gateway/transfer/blob_cache.h */
	struct http_server *server;	 /* listeners and connections */
	const struct tls *tls;		 /* NULL: plain HTTP */
	const struct cidr_list *proxies; /* gateway.trusted_proxies; NULL: none */
	char name[64];			 /* "gateway-1/2", also in logs */
	int index;			 /* 1…workers */
	struct rate_table *rates;	 /* shared; NULL: no limits */
	unsigned requests;		 /* running now */
	uint64_t id_seed[2];		 /* of request ids */
	uint64_t id_next;
};

/* Such a gateway only serves pulls, from a standby and the bucket. */
static inline bool at_second_site(const struct worker *w)
{
	return *w->set->site_name != '\0';
}
