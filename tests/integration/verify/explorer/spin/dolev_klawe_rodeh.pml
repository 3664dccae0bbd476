/* Dolev-Klawe-Rodeh with N nodes on a ring whose channels keep their order.

Each event is one step. All nodes have started, and their ids are 1, N, N - 1 and so on to 2. */

mtype = { one, two, leader };
chan link[N] = [2 * N] of { mtype, byte };
byte leaders = 0;

#define TAKE_ANY \
	:: atomic { in?one,id -> \
		if \
		:: !competes -> out!one,id \
		:: competes && id == value -> leaders++; assert(leaders == 1); follows = id; out!leader,id; id = 0; goto done \
		:: else -> before = id; out!two,id \
		fi; id = 0 } \
	:: atomic { in?two,id -> \
		if \
		:: !competes -> out!two,id \
		:: competes && value < before && before > id -> value = before; out!one,value \
		:: else -> competes = false \
		fi; id = 0 } \
	:: atomic { in?leader,id -> \
		if \
		:: follows == 0 -> follows = id; out!leader,id \
		:: else \
		fi; id = 0; goto done }

proctype node(chan in, out; byte me) {
	byte id, before, follows;
	byte value = me;
	bool competes = true;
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
			link[(place + 1) % N]!one,id;
			run node(link[place], link[(place + 1) % N], id);
			id = N - place;
			place++
		:: else -> break
		od
	}
}
