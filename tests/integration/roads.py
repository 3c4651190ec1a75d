"""The roads between real nodes, which can be cut, silenced and delayed."""
import asyncio
import contextlib
import functools
import itertools
import threading

HELLO_BYTES = 32  # docs/formats/peer-messages.md, "Hello": who dials says who it is
NODE_ID = slice(16, 20)
ENDS = (OSError, asyncio.IncompleteReadError, asyncio.CancelledError)  # of a connection; none is a test's failure
PARTS_IN_FLIGHT_MAX = 1024  # in each direction of a connection; then the sender is no longer read


class Roads(threading.Thread):
    """Listens where nodes say that others reach them, and passes on what comes. `ports`: by node id, where the node
    listens itself. `http_ports`: the same for clients, whose connections no fault affects. Begins when it is made."""

    def __init__(self, ports, http_ports=None):
        super().__init__(daemon=True)
        self.ports, self.parted, self.travelled = ports, set(), []
        self.silent, self.round_trips, self.changed = set(), {}, asyncio.Event()
        self.loop = asyncio.new_event_loop()
        for node, port in ports.items():
            self.loop.run_until_complete(
                asyncio.start_server(functools.partial(self._travel, node), self.host(node), port))
        for node, port in (http_ports or {}).items():
            self.loop.run_until_complete(
                asyncio.start_server(functools.partial(self._serve_client, port), self.host(node), port))
        self.start()

    @staticmethod
    def host(node):
        """The address that the node must advertise."""
        return f"127.0.0.{10 + node}"

    def part(self, *sides):
        """Only nodes of one side can talk to each other."""
        parted = {frozenset(pair) for one, other in itertools.combinations(sides, 2)
                  for pair in itertools.product(one, other)}
        self.loop.call_soon_threadsafe(self._cut, parted)

    def silence(self, *pairs):
        """Nothing passes between the nodes of each pair, and no connection is reset, as when packets are dropped.
        What was sent arrives after heal(), as TCP retransmits it."""
        self.loop.call_soon_threadsafe(self._set_silent, set(map(frozenset, pairs)))

    def delay(self, round_trips):
        """Sets the round-trip times, in seconds by pair of nodes."""
        self.round_trips = {frozenset(pair): seconds for pair, seconds in round_trips.items()}

    def heal(self):
        """Ends part() and silence()."""
        self.part()
        self.silence()

    def end(self):
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.join(10)

    def run(self):
        self.loop.run_forever()
        while tasks := asyncio.all_tasks(self.loop):
            for task in tasks:
                task.cancel()
            self.loop.run_until_complete(asyncio.wait(tasks))

    def _cut(self, parted):
        self.parted = parted
        for road, ends in self.travelled:
            if road in parted:
                for end in ends:
                    end.transport.abort()

    def _set_silent(self, roads):
        self.silent = roads
        self.changed.set()
        self.changed.clear()

    async def _until_audible(self, road):
        while road in self.silent:
            await self.changed.wait()

    async def _serve_client(self, port, reader, writer):
        with contextlib.suppress(*ENDS), contextlib.closing(writer):
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
            await asyncio.gather(self._pass_on(None, reader, far_writer), self._pass_on(None, far_reader, writer))

    async def _travel(self, node, reader, writer):
        with contextlib.suppress(*ENDS), contextlib.closing(writer):
            hello = await reader.readexactly(HELLO_BYTES)
            road = frozenset((node, int.from_bytes(hello[NODE_ID], "little")))
            await self._until_audible(road)
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self.ports[node])
            with contextlib.closing(far_writer):
                if road in self.parted:  # perhaps only since it began to connect
                    return
                travelled = road, (writer, far_writer)
                self.travelled.append(travelled)
                far_writer.write(hello)
                await asyncio.gather(self._pass_on(road, reader, far_writer), self._pass_on(road, far_reader, writer))
            self.travelled.remove(travelled)

    async def _pass_on(self, road, reader, writer):
        in_flight = asyncio.Queue(PARTS_IN_FLIGHT_MAX)
        receiving = asyncio.create_task(self._receive(road, reader, in_flight))
        with contextlib.suppress(OSError):
            while True:
                due, part = await in_flight.get()
                await asyncio.sleep(due - self.loop.time())
                await self._until_audible(road)
                if not part:
                    break
                writer.write(part)
                await writer.drain()
        receiving.cancel()
        writer.close()  # the other way ends, too

    async def _receive(self, road, reader, in_flight):
        """Queues each part with the time at which it arrives. An empty part ends the connection."""
        with contextlib.suppress(OSError):
            while part := await reader.read(1 << 16):
                await in_flight.put((self.loop.time() + self.round_trips.get(road, 0) / 2, part))
        await in_flight.put((0, b""))
