"""Clients that write and read while a test changes something under them."""
import threading
import time


class Load:
    """Writers with keys of their own, and a reader that knows what was acknowledged."""

    def __init__(self, nodes, threads=2):
        self.nodes, self.ending = nodes, threading.Event()
        # By key, the newest value that a reader must see, and the newest that it may.
        self.acknowledged, self.written = {}, {}
        # The newest that was acknowledged without a fallback node. A read of a single replica may
        # reach one that has not received its hints yet, so it must see only this.
        self.on_primaries = {}
        self.writes = self.reads = 0
        self.refused, self.wrong = [], []
        self.lock = threading.Lock()
        self.workers = [threading.Thread(target=self._write, args=(i,)) for i in range(threads)]
        self.workers.append(threading.Thread(target=self._read))

    def __enter__(self):
        for worker in self.workers:
            worker.start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        for worker in self.workers:
            worker.join()

    def _write(self, index):
        nodes, contexts, counter = [node.clone() for node in self.nodes], {}, 0
        while not self.ending.is_set():
            key, node = f"w{index}-{counter % 40}", nodes[counter % len(nodes)]
            counter += 1
            with self.lock:
                self.written[key] = counter
            seen = {"Ouro-Context": contexts[key]} if key in contexts else {}
            answer = self._ask(node, lambda node: node.put(key, str(counter).encode(), **seen))
            if answer is None:
                continue
            contexts[key] = answer.headers["ouro-context"]
            with self.lock:
                self.writes += 1
                self.acknowledged[key] = counter
                if replicas_of(answer) == int(answer.headers["ouro-primaries"]):
                    self.on_primaries[key] = counter
            time.sleep(0.002)
        disconnect(nodes)

    def _read(self):
        nodes, turn = [node.clone() for node in self.nodes], 0
        while not self.ending.is_set():
            with self.lock:
                keys = list(self.acknowledged)
            for key in keys:
                turn += 1
                self._check(nodes[turn % len(nodes)], key)
                if self.ending.is_set():
                    break
            time.sleep(0.01)
        disconnect(nodes)

    def _check(self, node, key):
        with self.lock:
            least, on_primaries = self.acknowledged[key], self.on_primaries.get(key, 0)
        answer = self._ask(node, lambda node: node.get(key))
        if answer is None:
            return
        with self.lock:
            self.reads += 1
            most = self.written[key]
        if replicas_of(answer) == 1 and not self.ending.is_set():
            least = on_primaries
        values = values_of(answer)
        if not values or not least <= max(values) <= most:
            self.wrong.append(f"{key} at {node.name}: {values}, not {least}..{most}: {answer!r}")

    def _ask(self, node, question):
        """The answer, or nothing if the node did not do it: then it is noted."""
        try:
            answer = question(node)
        except OSError as error:
            self.refused.append(f"{node.name}: {error!r}")
            return None
        if answer.status in (200, 201, 204, 300):
            return answer
        self.refused.append(f"{node.name}: {answer!r}")
        return None

    def check_all(self, nodes):
        """What every key holds in the end, asked of each node."""
        for node in nodes:
            for key in sorted(self.acknowledged):
                self._check(node, key)


def disconnect(nodes):
    for node in nodes:
        node.disconnect()


def replicas_of(answer):
    """How many replicas had responded."""
    return int(answer.headers["ouro-replicas"].split("/")[0])


def values_of(answer):
    """All values of a key; several where a write was not answered and another one followed."""
    if answer.status == 404:
        return []
    if answer.status == 300:
        return [int(value["value"]) for value in answer.json()["values"]]
    return [int(answer.body)]
