/* The libevent base inside a loop, for the HTTP server of health_listener.c only. */
#pragma once

struct loop;
struct event_base;

struct event_base *loop_event_base(struct loop *l);
