"""The clients of a burst, each in a process of its own.

They need more CPU to decode their responses than the node needs to send them. As threads of the soak they would queue
for one interpreter lock, and that wait would count as the node's latency."""
import contextlib
import multiprocessing

from applications import Reports
from harness import dynamodb, ouro

VALUES = 16
PROCESSES = multiprocessing.get_context("forkserver")  # the soak has threads, so it must not fork
PROCESSES.set_forkserver_preload(["soak"])  # or each client would import it


def value_reader(url, ca_file, token):
    """Returns a function that sends one batch, and counts the values in its response."""
    bucket = ouro.Client(url, token=token, ca_file=ca_file, discover=False).bucket("large")
    batch = [ouro.Op.get(str(number)) for number in range(VALUES)]
    return lambda: sum(not isinstance(result, ouro.Error) for result in bucket.batch(batch))


def item_reader(url, ca_file, keys, table):
    """Returns a function that sends one BatchGetItem, and counts the items in its response."""
    options = dynamodb.options(None, keys, ca_file) | {"endpoint_url": f"{url}/v1/dynamodb/{table}"}
    client = dynamodb.boto3.client("dynamodb", **options)
    request = {table: {"Keys": [{"id": {"S": f"k{number}"}} for number in range(Reports.keys)]}}
    return lambda: len(Reports.send(client.batch_get_item, RequestItems=request)["Responses"][table])


def serve(pipe, reader, arguments):
    read = reader(*arguments)
    pipe.send("ready")
    while pipe.recv():
        try:
            pipe.send((read(), None))
        except ouro.Error as error:
            pipe.send((None, (error.code, error.detail)))


@contextlib.contextmanager
def in_process(reader, *arguments):
    """Yields a function like reader(*arguments), whose calls run in another process."""
    def read():
        pipe.send("read")
        count, error = pipe.recv()
        if error:
            raise ouro.OutcomeUnknown(*error)
        return count

    pipe, other_end = PROCESSES.Pipe()
    process = PROCESSES.Process(target=serve, args=(other_end, reader, arguments), daemon=True)
    with other_end:
        process.start()
    try:
        pipe.recv()
        yield read
    finally:
        process.kill()
        process.join()
        pipe.close()
