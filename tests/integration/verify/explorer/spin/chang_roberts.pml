/* Chang-Roberts with N nodes, at most 7, on a ring whose channels keep no order.

Each event is one step. All nodes have started, and their ids are 1, N, N - 1 and so on to 2. With PASSES_ALL, nodes also
pass on lower ids, which is wrong. */

#ifdef PASSES_ALL
#define PASSES(id) true
#else
#define PASSES(id) id > me
#endif

mtype = { election, leader };
chan link[N] = [2 * N] of { mtype, byte };
byte leaders = 0;

#define TAKE_ELECTION(id) \
	:: atomic { in??election,id -> \
		if \
		:: id == me -> leaders++; assert(leaders == 1); out!!leader,me; goto done \
		:: id != me && PASSES(id) -> out!!election,id \
		:: else \
		fi }

#define TAKE_LEADER(id) \
	:: atomic { in??leader,id -> \
		if \
		:: id != me -> follows = id; out!!leader,id \
		:: else \
		fi; goto done }

#if N > 4
#define TAKE_MORE \
	TAKE_ELECTION(5) TAKE_ELECTION(6) TAKE_ELECTION(7) \
	TAKE_LEADER(5) TAKE_LEADER(6) TAKE_LEADER(7)
#else
#define TAKE_MORE
#endif

#define TAKE_ANY \
	TAKE_ELECTION(1) TAKE_ELECTION(2) TAKE_ELECTION(3) TAKE_ELECTION(4) \
	TAKE_LEADER(1) TAKE_LEADER(2) TAKE_LEADER(3) TAKE_LEADER(4) TAKE_MORE

proctype node(chan in, out; byte me) {
	byte follows = 0;
	do	/* it must not end here, without a leader */
	TAKE_ANY
	od;
done:
end:	do
	TAKE_ANY
	od
}

init {
	atomic {
		byte place = 0;
		byte id = 1;
		do
		:: place < N ->
			link[(place + 1) % N]!!election,id;
			run node(link[place], link[(place + 1) % N], id);
			id = N - place;
			place++
		:: else -> break
		od
	}
}
