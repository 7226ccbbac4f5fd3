/** Limits of connections, and of what one peer may send. */
import { KIB } from './units.ts';

/** The first frame of a link, from a sender that is not authenticated yet. */
export const MAX_HELLO_BYTES = 4 * KIB;

/** Time from the TCP connection to an accepted hello. A healthy loopback peer needs some milliseconds. */
export const HELLO_DEADLINE_MS = 5_000;

/**
 * Connections without a valid hello at one time; unauthenticated clients can occupy no more, at some 20 KiB each.
 * Beyond that the oldest are closed. Fifty instances that start at once need 49 on each port, for milliseconds.
 */
export const MAX_PENDING_CONNECTIONS = 512;
/** The same for one remote address. Does not apply to loopback, which all processes of a machine share. */
export const MAX_PENDING_CONNECTIONS_PER_ADDRESS = 64;

/** Clients of one node: all agents, terminals and dashboards of a large swarm. */
export const MAX_CLIENT_LINKS = 1_024;

/** All connections of one port; further ones are not accepted. */
export const MAX_CONNECTIONS = 4_096;
/** The same for one remote address: a host with 50 instances has 50 links to a node, and its clients. */
export const MAX_CONNECTIONS_PER_ADDRESS = 256;

/**
 * Requests and upgrades of one remote address: burst, and rate per second. A host whose 50 instances start at once
 * dials an unavailable node six times each in the first second, then once a second.
 */
export const MAX_REQUEST_BURST = 500;
export const MAX_REQUESTS_PER_SECOND = 100;

/**
 * The same on loopback, shared by all instances, hooks, commands and dashboards of a machine. 50 starting instances
 * make 300 attempts on a port, and 50 sessions with ten hooks a second each 500 a second. Beyond that refusing only
 * has to cost less than serving.
 */
export const MAX_LOOPBACK_REQUEST_BURST = 5_000;
export const MAX_LOOPBACK_REQUESTS_PER_SECOND = 1_000;

/**
 * Refused hellos (missing or wrong secret, or none at all) of one remote address: burst, and rate per second. Enough
 * for a person who copied the wrong token, too few to guess one.
 */
export const MAX_REFUSED_HELLO_BURST = 20;
export const MAX_REFUSED_HELLOS_PER_SECOND = 0.2;

/** Addresses with remembered request counts; the one idle longest is dropped. */
export const MAX_REMEMBERED_ADDRESSES = 4_096;

/**
 * Ban of a member that violates the protocol, from the second violation on. It doubles each time, and is forgotten
 * after ten minutes without a violation.
 */
export const FIRST_BAN_MS = 1_000;
export const MAX_BAN_MS = 60_000;
export const BAN_FORGOTTEN_AFTER_MS = 600_000;

/**
 * How far one message may raise the term, and how often a member may raise it per minute. An election takes at least
 * tens of milliseconds and needs a majority's pre-votes. Without a limit a single forged message could use up all
 * terms.
 */
export const MAX_TERM_JUMP = 10 ** 9;
export const MAX_TERM_RAISES_PER_MINUTE = 120;
/** Messages of past terms from one member per minute; more than can queue in its sockets during a pause. */
export const MAX_STALE_MESSAGES_PER_MINUTE = 20_000;

/** Ping interval on every link. After three unanswered pings the link is closed; TCP alone would take minutes. */
export const KEEP_ALIVE_INTERVAL_MS = 10_000;
