# The contract of every route: written by hand, served by every node at /openapi.json, and held against all
# requests and answers of the integration tests (tests/contract). An object has the members that stand here and
# no others, unless it says additionalProperties: true.
openapi: 3.1.0
info:
  title: Ouro
  version: "1"
  summary: A peer-to-peer key-value store. Any node answers for all.
  description: |
    Values are raw bytes with their Content-Type; everything else is JSON. Times are RFC 3339 in UTC, sizes bytes,
    durations seconds unless a name says `_us` or `_ms`. Every error is a Problem: programs decide by `code`,
    `retryable` and `indeterminate`.

    `Ouro-Context` is what ties a write to a read: sent back with a PUT or DELETE it says "this replaces what I saw".
    What somebody else wrote meanwhile stays beside it as a sibling.
  license: { name: Apache-2.0, identifier: Apache-2.0 }
servers:
  - url: http://localhost:7070
security: []
tags:
  - { name: values, description: One key at a time. }
  - { name: scans, description: "Many keys: lists, batches, changes as they happen." }
  - { name: buckets, description: How a bucket keeps its keys. }
  - { name: ring, description: Where keys lie. }
  - { name: cluster, description: "Members, and what an operator does with them." }
  - { name: repair, description: What brings replicas together again. }
  - { name: node, description: "One process: health, statistics, configuration." }

# Taken out of the served document.
x-shared:
  answer: &answer
    X-Request-Id: { required: true, schema: { type: string } }
    ETag: { schema: { type: string, pattern: '^(W/)?"[0-9a-f]+"$' } }
    Ouro-Context: { schema: { type: string } }
    Ouro-Replicas: { required: true, schema: { type: string, pattern: "^[0-9]+/[0-9]+$" }, description: Those that answered of those there are. }
    Ouro-Primaries: { required: true, schema: { type: string, pattern: "^[0-9]+$" }, description: How many of them are primaries. }
    Ouro-Epoch: { required: true, schema: { type: string, pattern: "^[0-9]+$" } }
    Ouro-Siblings: { schema: { type: string, pattern: "^[0-9]+$" }, description: "Concurrent values of the key, if there are several." }
    Server-Timing: { schema: { type: string, pattern: "(^|, )total;dur=[0-9.]+$" }, description: "Milliseconds: queue, coordinate, replica, storage and total. They overlap." }
    traceresponse: &trace { schema: { type: string, pattern: "^00-[0-9a-f]{32}-[0-9a-f]{16}-0[01]$" }, description: "Of a request that somebody follows (W3C Trace Context): its trace, and its span there." }

paths:
  /v1/kv/{bucket}/{key}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { $ref: "#/components/parameters/key" }]
    get:
      operationId: get_value
      tags: [values]
      summary: Read a value
      parameters: &read
        - { $ref: "#/components/parameters/r" }
        - { $ref: "#/components/parameters/pr" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/timeout" }
        - { name: Accept, in: header, schema: { type: string }, description: "Decides how siblings come: application/json (default) or multipart/mixed." }
        - { name: If-None-Match, in: header, schema: { type: string } }
        - { name: If-Modified-Since, in: header, schema: { type: string } }
        - { name: If-Match, in: header, schema: { type: string } }
        - { name: If-Unmodified-Since, in: header, schema: { type: string } }
        - { name: Range, in: header, schema: { type: string }, description: One range of bytes. }
        - { name: If-Range, in: header, schema: { type: string } }
        - { name: Want-Repr-Digest, in: header, schema: { type: string }, description: "sha-256=1 asks for a digest where none was kept." }
      responses: &found
        "200": { $ref: "#/components/responses/Value" }
        "206": { $ref: "#/components/responses/Value" }
        "300": { $ref: "#/components/responses/Siblings" }
        "304": { description: The client has this version already., headers: *answer }
        "404": { $ref: "#/components/responses/NoValue" }
        "409": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "416": { $ref: "#/components/responses/Problem" }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    head:
      operationId: head_value
      tags: [values]
      summary: Read all but the value
      parameters: *read
      responses: *found
    put:
      operationId: put_value
      tags: [values]
      summary: Write a value
      description: Without Ouro-Context it replaces what its coordinator holds.
      parameters:
        - { $ref: "#/components/parameters/w" }
        - { $ref: "#/components/parameters/pw" }
        - { $ref: "#/components/parameters/durability" }
        - { $ref: "#/components/parameters/sloppy" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/timeout" }
        - { $ref: "#/components/parameters/context" }
        - { $ref: "#/components/parameters/idempotency" }
        - { name: Ouro-TTL, in: header, schema: { type: string, pattern: "^[0-9]{1,9}$" }, description: "Seconds until the value goes by itself; 0: never." }
        - { name: "Ouro-Meta-*", in: header, schema: { type: string }, description: "Kept with the value, and given back with it." }
        - { name: Repr-Digest, in: header, schema: { type: string }, description: "sha-256=:…: or sha-512; the value is refused if it does not fit." }
        - { name: Content-Encoding, in: header, schema: { enum: [identity, gzip, zstd] }, description: The value is kept unpacked. }
        - { name: Prefer, in: header, schema: { type: string }, description: "return=representation answers with the value." }
      requestBody: { required: true, content: { "*/*": {} }, description: "Up to 8 MiB of any bytes, or what the bucket allows." }
      responses:
        "200": { $ref: "#/components/responses/Value" }
        "201": { description: The key did not exist., headers: *answer, content: { "*/*": {} } }
        "204": { description: It replaced what was there., headers: *answer }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_value
      tags: [values]
      summary: Delete a key
      description: Sent again with its Idempotency-Key within an hour it deletes nothing that was written since, and is answered 204.
      parameters:
        - { $ref: "#/components/parameters/w" }
        - { $ref: "#/components/parameters/pw" }
        - { $ref: "#/components/parameters/durability" }
        - { $ref: "#/components/parameters/sloppy" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/timeout" }
        - { $ref: "#/components/parameters/context" }
        - { $ref: "#/components/parameters/idempotency" }
      responses:
        "204": { description: It is gone., headers: *answer }
        "404": { $ref: "#/components/responses/NoValue" }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/kv/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: list_keys
      tags: [scans]
      summary: List keys, with or without their values
      description: A prefix that has the whole placement part of the keys asks one partition, any other the whole cluster.
      parameters:
        - { name: prefix, in: query, schema: { type: string } }
        - { name: start, in: query, schema: { type: string }, description: The first key. }
        - { name: end, in: query, schema: { type: string }, description: The key behind the last. }
        - { name: limit, in: query, schema: { type: string, pattern: "^[0-9]+$" } }
        - { name: cursor, in: query, schema: { type: string }, description: Of an earlier answer. }
        - { name: values, in: query, schema: { enum: ["0", "1"] } }
        - { name: reverse, in: query, schema: { enum: ["0", "1"] } }
        - { name: order, in: query, schema: { enum: [key, token] } }
        - { name: partial, in: query, schema: { enum: ["0", "1"] }, description: "1: where fewer replicas answer than r, go by those and by what others keep for them; the answer then says partial." }
        - { $ref: "#/components/parameters/r" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/timeout" }
      responses:
        "200":
          description: Keys. As application/x-ndjson one item a line, to the end; where a limit ends them earlier a last line has "more" and the cursor. Where a later page fails a last line has "problem" (code, detail, retryable, cursor), and the body is cut off.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Listing" } }
            application/x-ndjson: { schema: { type: string } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    post:
      operationId: create_value
      tags: [values]
      summary: Write a value under a key that the server makes
      parameters:
        - { $ref: "#/components/parameters/w" }
        - { $ref: "#/components/parameters/pw" }
        - { $ref: "#/components/parameters/durability" }
        - { $ref: "#/components/parameters/sloppy" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/timeout" }
        - { $ref: "#/components/parameters/idempotency" }
        - { name: Ouro-TTL, in: header, schema: { type: string, pattern: "^[0-9]{1,9}$" } }
      requestBody: { required: true, content: { "*/*": {} } }
      responses:
        "201":
          description: Written.
          headers: { Location: { required: true, schema: { type: string, pattern: "^/v1/kv/" } } }
          content: { "*/*": {} }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/batch:
    post:
      operationId: batch
      tags: [scans]
      summary: Many operations, each with an answer of its own
      description: >-
        Once the answers have 16 MiB together further gets are not carried out: their results have status 503, code batch_full and retryable true, so ask
        for those keys again, by themselves or in another batch.
      requestBody: { required: true, content: { application/json: { schema: { $ref: "#/components/schemas/Batch" } } } }
      responses:
        "200": { description: In the order of the operations., content: { application/json: { schema: { $ref: "#/components/schemas/BatchResults" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/watch/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: watch
      tags: [scans]
      summary: Follow the changes of a bucket that has watch
      description: |
        Events put, delete, cursor, resync and end, the first two with {"key"|"key_base64","etag","context"} as data. Each change comes at
        least once, those of one key in order. A cursor names no node; one that is too old is answered 410.
      parameters:
        - { name: prefix, in: query, schema: { type: string } }
        - { name: since, in: query, schema: { type: string }, description: "now, 0 (first all keys there are) or a cursor." }
        - { name: feed, in: query, schema: { enum: [sse, longpoll] } }
        - { name: timeout, in: query, schema: { type: string, pattern: "^[0-9]+$" } }
        - { name: Last-Event-ID, in: header, schema: { type: string } }
      responses:
        "200":
          description: A stream, or with feed=longpoll one answer.
          content:
            text/event-stream: { schema: { type: string } }
            application/json: { schema: { type: object, additionalProperties: true } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/buckets:
    get:
      operationId: get_buckets
      tags: [buckets]
      summary: All buckets that were configured, and the defaults of the others
      responses:
        "200": &buckets { description: Properties., content: { application/json: { schema: { $ref: "#/components/schemas/Buckets" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
    put:
      operationId: put_defaults
      tags: [buckets]
      summary: Change the defaults
      description: >-
        n and placement stay as the cluster was founded. Other quorums come into force as those of a bucket with keys: see change in the defaults.
      requestBody: { required: true, content: { application/json: { schema: { type: object, required: [defaults], properties: { defaults: { $ref: "#/components/schemas/PropertiesWanted" } } } } } }
      responses:
        "200": *buckets
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/buckets/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: get_bucket
      tags: [buckets]
      summary: By which properties a bucket works
      responses:
        "200": &bucket { description: Its properties., content: { application/json: { schema: { $ref: "#/components/schemas/Bucket" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
    put:
      operationId: put_bucket
      tags: [buckets]
      summary: Configure a bucket
      description: >-
        What is left out is as the defaults have it. Where the bucket has keys, another n (and quorums that could miss what was acknowledged) come
        into force arc by arc, once the new replicas have everything: see change in the answer. One change at a time: 409 while another runs.
        placement can only change while there are no keys. Impossible combinations are answered 422. While a node does not answer,
        or cannot tell, a bucket that seems to have no keys may have some there: it gets no other n or placement (409, which names the node), unless it was
        never configured.
      requestBody: { required: false, content: { application/json: { schema: { $ref: "#/components/schemas/PropertiesWanted" } } } }
      responses:
        "200": *bucket
        "201": *bucket
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_bucket
      tags: [buckets]
      summary: Drop a bucket with all it holds, or all it holds
      description: >-
        Nothing brings a key of before back, whoever was away meanwhile. Also of a bucket that was never configured; 404 if it has no keys either.
      parameters:
        - { name: keep, in: query, schema: { enum: [properties] }, description: "The bucket stays as it is and has no keys any more; also one that was never configured." }
      responses:
        "204": { description: Nothing of it is seen any more. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/ring:
    get:
      operationId: get_ring
      tags: [ring]
      summary: Who owns which arc
      responses:
        "200": { description: The ring., content: { application/json: { schema: { $ref: "#/components/schemas/Ring" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
  /v1/ring/locate/{bucket}/{key}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { $ref: "#/components/parameters/key" }]
    get:
      operationId: get_place
      tags: [ring]
      summary: Where a key lies and who keeps it
      responses:
        "200": { description: Its place., content: { application/json: { schema: { $ref: "#/components/schemas/Place" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
  /v1/ring/what-if:
    post:
      operationId: what_if
      tags: [ring]
      summary: What if nodes were down, joined or left?
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                down: { type: array, items: { type: string } }
                join: { type: array, items: { type: [string, object], additionalProperties: true } }
                leave: { type: array, items: { type: string } }
      responses: &open
        "200": { description: As it says., content: { application/json: { schema: { type: object, additionalProperties: true } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/cluster:
    get:
      operationId: get_cluster
      tags: [cluster]
      summary: Members, the metadata group, what is staged and what changes
      responses:
        "200": { description: As this node knows it., content: { application/json: { schema: { $ref: "#/components/schemas/Cluster" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
  /v1/cluster/stage:
    post:
      operationId: stage_change
      tags: [cluster]
      summary: Say what shall become of a node; nothing moves yet
      requestBody: { required: true, content: { application/json: { schema: { $ref: "#/components/schemas/Stage" } } } }
      responses: &applied
        "200": { description: Done., content: { application/json: { schema: { $ref: "#/components/schemas/Applied" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/cluster/plan:
    post:
      operationId: plan_change
      tags: [cluster]
      summary: What would committing all that is staged do?
      responses:
        "200": { description: The plan., content: { application/json: { schema: { $ref: "#/components/schemas/Plan" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/cluster/commit:
    post:
      operationId: commit_plan
      tags: [cluster]
      summary: Carry out a plan, if it is still the one that was shown
      requestBody: { required: true, content: { application/json: { schema: { type: object, required: [plan], properties: { plan: { $ref: "#/components/schemas/Hex16" } } } } } }
      responses: *applied
  /v1/cluster/abort:
    post:
      operationId: abort_change
      tags: [cluster]
      summary: Turn the running change round
      requestBody: { required: false, content: { application/json: { schema: { type: object, properties: { change: { type: integer } } } } } }
      responses: *applied
  /v1/cluster/double:
    post:
      operationId: double_arcs
      tags: [cluster]
      summary: Cut every arc in two; no data moves
      description: "`arcs` is how many there will be. With `dry_run` nothing is done, and the answer says what would be."
      requestBody: { required: false, content: { application/json: { schema: { type: object, properties: { arcs: { type: integer }, dry_run: { type: boolean } } } } } }
      responses: *open
  /v1/transfers:
    get:
      operationId: get_transfers
      tags: [cluster]
      summary: Data on its way between nodes
      responses: *open

  /v1/hints:
    get: { operationId: get_hints, tags: [repair], summary: What waits for nodes that were away, parameters: [{ $ref: "#/components/parameters/node" }], responses: &nodes { "200": { description: A document of each node., content: { application/json: { schema: { $ref: "#/components/schemas/NodeDocuments" } } } }, 4XX: { $ref: "#/components/responses/Problem" }, 5XX: { $ref: "#/components/responses/Problem" } } }
  /v1/hints/pause:
    post: { operationId: pause_hints, tags: [repair], summary: Deliver no hints for now, requestBody: &target { required: false, content: { application/json: { schema: { type: object, properties: { target: { type: string }, timeout_ms: { type: integer } } } } } }, responses: *open }
  /v1/hints/resume:
    post: { operationId: resume_hints, tags: [repair], summary: Deliver them again, requestBody: *target, responses: *open }
  /v1/hints/sync:
    post: { operationId: sync_hints, tags: [repair], summary: "Wait until a node has every write that the others have now, kept for it or not; 504 tells what is missing", requestBody: *target, responses: *open }
  /v1/anti-entropy:
    get: { operationId: get_anti_entropy, tags: [repair], summary: What replicas lack of each other, parameters: [{ $ref: "#/components/parameters/node" }, { name: arcs, in: query, schema: { const: all } }], responses: *nodes }
  /v1/anti-entropy/pause:
    post: { operationId: pause_anti_entropy, tags: [repair], summary: "Compare no more for now; 503 names members that did not hear of it", requestBody: &arc { required: false, content: { application/json: { schema: { type: object, properties: { arc: { type: integer } } } } } }, responses: *open }
  /v1/anti-entropy/resume:
    post: { operationId: resume_anti_entropy, tags: [repair], summary: Compare again, requestBody: *arc, responses: *open }
  /v1/anti-entropy/run:
    post: { operationId: run_anti_entropy, tags: [repair], summary: "Compare now, one arc or all", requestBody: *arc, responses: *open }
  /v1/debug/key/{bucket}/{key}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { $ref: "#/components/parameters/key" }]
    get:
      operationId: debug_key
      tags: [repair]
      summary: What every replica holds of a key, and why a read answers as it does
      description: >-
        Nodes that keep writes for replicas that were away are in "replicas" too, with the role "fallback", and so are those that may and did not answer.
        "log" has the key's writes that the replica's dot log still knows, up to a hundred, and whether each is live or dead: those that all replicas have seen leave the log.
        "last_repair" says when a read repair, a hint or anti-entropy last changed this copy; null: not since "repairs_known_since", and what was before is not remembered.
        "live" has values whose time to live is over until they are dropped; asking drops none. Where the last writer wins "lost" in "answer" has the etags of the values that lost and are still there.
      responses: *open

  /v1/overview:
    get: { operationId: get_overview, tags: [node], summary: The whole cluster on one page, responses: *open }
  /v1/events:
    get:
      operationId: get_events
      tags: [node]
      summary: The overview as a stream of changes
      description: Events snapshot, patch (RFC 7396), sample, fact, resync and bye.
      parameters:
        - { name: topics, in: query, schema: { type: string }, description: "overview, metrics, events" }
        - { name: Last-Event-ID, in: header, schema: { type: string } }
      responses:
        "200": { description: Events., content: { text/event-stream: { schema: { type: string } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/slow:
    get: { operationId: get_slow, tags: [node], summary: Requests that took long, parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/used-buckets:
    get:
      operationId: get_used_buckets
      tags: [buckets]
      summary: Buckets that keys were written to
      description: 'Configured or not: "buckets": [{"name"}], at most 1000 of each node. One that lost all its keys stays until it is dropped.'
      parameters: [{ $ref: "#/components/parameters/node" }, { name: cursor, in: query, schema: { type: string }, description: The cursor of the previous page. }]
      responses: *nodes
  /v1/hot-keys:
    get: { operationId: get_hot_keys, tags: [node], summary: Keys that are asked for most, parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/config:
    get: { operationId: get_config, tags: [node], summary: Effective values and where they come from, parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/liveness:
    get: { operationId: get_liveness, tags: [cluster], summary: "Who hears whom, as each node sees it", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/sightings:
    get:
      operationId: get_sightings
      tags: [cluster]
      summary: How each node saw the others, and since when
      description: 'Changes since its start, "members": [{"node", "seen": [{"at", "state", "degraded"}]}], the oldest first.'
      parameters:
        - { $ref: "#/components/parameters/node" }
        - { name: of, in: query, schema: { type: string }, description: "The member that was seen; all, if it is left out." }
      responses: *nodes
  /v1/arcs:
    get:
      operationId: get_arcs
      tags: [node]
      summary: What each replica of an arc has and does
      description: 'Columns: "reads" and "writes" are a second, "bytes" null until they are measured; "hints" are kept for other nodes.'
      parameters: [{ $ref: "#/components/parameters/node" }]
      responses: *nodes
  /v1/transfers/incoming:
    get: { operationId: get_incoming, tags: [cluster], summary: The arcs that each node fetches right now, parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/log:
    get:
      operationId: get_log
      tags: [node]
      summary: The newest lines of the nodes' logs
      parameters:
        - { $ref: "#/components/parameters/node" }
        - { name: level, in: query, schema: { enum: [trace, debug, info, warn, error] }, description: The least that is wanted. }
        - { name: lines, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: How many of each node; default 200. }
      responses: *nodes
  /v1/config/reload:
    post: { operationId: reload_config, tags: [node], summary: "Read the configuration again, and say what changed and what waits for a restart", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/compact:
    post: { operationId: compact, tags: [node], summary: "Start rewriting all table files without their garbage; returns at once", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/compaction:
    get: { operationId: get_compaction, tags: [node], summary: "Progress of the latest compaction started by POST /v1/compact", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/history:
    get:
      operationId: get_history
      tags: [node]
      summary: Series of the last hours
      parameters:
        - { $ref: "#/components/parameters/node" }
        - { name: series, in: query, schema: { type: string } }
        - { name: step, in: query, schema: { type: string, pattern: "^[0-9]+$" } }
      responses: *nodes

  /:
    get:
      operationId: get_index
      tags: [node]
      summary: "What this is; a browser is sent to the dashboard"
      responses:
        "200": { description: Where to go on., content: { application/json: { schema: { $ref: "#/components/schemas/Index" } } } }
        "302": { description: To /ui/., headers: { Location: { required: true, schema: { type: string } } } }
        4XX: { $ref: "#/components/responses/Problem" }
  /livez:
    get: &health
      operationId: get_livez
      tags: [node]
      summary: Does the process answer?
      parameters: [{ name: verbose, in: query, allowEmptyValue: true, schema: { type: string }, description: Everything that was looked at. }]
      responses:
        "200": { description: "Yes.", content: &checks { application/json: { schema: { $ref: "#/components/schemas/Health" } }, text/plain: { schema: { type: string } } } }
        "503": { description: "No, and why.", content: *checks }
        4XX: { $ref: "#/components/responses/Problem" }
  /readyz:
    get: { <<: *health, operationId: get_readyz, summary: "Does it serve?" }
  /startupz:
    get: { <<: *health, operationId: get_startupz, summary: "Has it come up?" }
  /ui/:
    get: &page
      operationId: get_dashboard
      tags: [node]
      summary: The dashboard
      description: Its page reads parameters of its own.
      responses:
        "200": { description: One page with everything in it., content: { text/html: { schema: { type: string } } } }
        "302": { description: To /ui/., headers: { Location: { required: true, schema: { type: string } } } }
        "304": { description: The browser has it. }
        4XX: { $ref: "#/components/responses/Problem" }
  /ui:
    get: { <<: *page, operationId: get_way_to_dashboard, summary: To the dashboard }
  /metrics:
    get:
      operationId: get_metrics
      tags: [node]
      summary: Statistics for Prometheus
      responses:
        "200": { description: The text format of exposition., content: { text/plain: { schema: { type: string } }, application/openmetrics-text: { schema: { type: string } } } }
        4XX: { $ref: "#/components/responses/Problem" }
  /openapi.json:
    get:
      operationId: get_openapi_json
      tags: [node]
      summary: This document
      responses: *open
  /openapi.yaml:
    get:
      operationId: get_openapi_yaml
      tags: [node]
      summary: This document as it was written
      responses:
        "200": { description: YAML., content: { application/yaml: { schema: { type: string } } } }
        4XX: { $ref: "#/components/responses/Problem" }

components:
  parameters:
    bucket: { name: bucket, in: path, required: true, schema: { type: string, pattern: "^[A-Za-z0-9._-]{1,255}$" } }
    key: { name: key, in: path, required: true, schema: { type: string, minLength: 1 }, description: "All that follows, slashes too; percent-decoded once to 1 to 4096 bytes." }
    node: { name: node, in: query, schema: { type: string }, description: Ask this one only. }
    r: { name: r, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: Replicas that must agree. }
    w: { name: w, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: "Replicas that must have it, or a hint for one." }
    pr: { name: pr, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: How many of r must be primaries. }
    pw: { name: pw, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: How many of w must be primaries. }
    consistency: { name: consistency, in: query, schema: { enum: [one, quorum, all, strict] }, description: "r and w at once; strict counts primaries only." }
    durability: { name: durability, in: query, schema: { enum: [disk, os, memory] }, description: What a replica has done when it says that it has the write. }
    sloppy: { name: sloppy, in: query, schema: { enum: ["true", "false"] }, description: "May others stand in for primaries that are away?" }
    timeout: { name: timeout, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: "Milliseconds, up to 60000; default 5000." }
    context: { name: Ouro-Context, in: header, schema: { type: string }, description: Of the answer whose values this replaces. }
    idempotency: { name: Idempotency-Key, in: header, schema: { type: string }, description: Sent again with the same key a write is carried out once. }

  responses:
    Problem:
      description: Why there is no good answer.
      headers: { X-Request-Id: { required: true, schema: { type: string } }, traceresponse: *trace }
      content: { application/problem+json: { schema: { $ref: "#/components/schemas/Problem" } } }
    NoValue:
      description: The key does not exist; the context is good for creating it.
      headers: *answer
      content: { application/problem+json: { schema: { $ref: "#/components/schemas/Problem" } } }
    Value:
      description: The bytes as they were written.
      headers:
        <<: *answer
        Last-Modified: { schema: { type: string } }
        Ouro-Expires: { schema: { type: string, format: date-time } }
        "Ouro-Meta-*": { schema: { type: string } }
        Repr-Digest: { schema: { type: string, pattern: "^sha-256=:[A-Za-z0-9+/=]{44}:$" } }
        Accept-Ranges: { schema: { const: bytes } }
        Content-Range: { schema: { type: string, pattern: "^bytes " } }
      content: { "*/*": {} }
    Siblings:
      description: Several values, written without knowledge of each other. Merge them and PUT with this context.
      headers: *answer
      content:
        application/json: { schema: { $ref: "#/components/schemas/Siblings" } }
        multipart/mixed: { schema: { type: string } }

  schemas:
    Time: { type: string, format: date-time }
    Hex16: { type: string, pattern: "^[0-9a-f]{16}$" }
    Count: { type: integer, minimum: 0 }
    Names: { type: array, items: { type: [string, "null"] } }
    Problem:
      type: object
      required: [type, title, status, code, detail, retryable, indeterminate, request_id]
      properties:
        type: { type: string, pattern: "^urn:ouro:problem:" }
        title: { type: string }
        status: { type: integer, minimum: 400, maximum: 599 }
        code: { type: string, pattern: "^[a-z_0-9]+$", description: Never changes its meaning. }
        detail: { type: string, description: What is wrong and what to do. }
        retryable: { type: boolean, description: The same request may succeed later. }
        indeterminate: { type: boolean, description: "The write may or may not have taken effect." }
        acked: { $ref: "#/components/schemas/Count" }
        needed: { $ref: "#/components/schemas/Count" }
        request_id: { type: string }
        trace_id: { type: string, pattern: "^[0-9a-f]{32}$", description: Of a request with a traceparent. }
    Health:
      type: object
      required: [status]
      additionalProperties: true
      properties:
        status: { type: string }
        reasons: { type: array, items: { type: string } }
        warnings: { type: array, items: { type: string }, description: "Problems that do not fail the probe, such as corruption that is not repaired yet." }
    Index:
      type: object
      required: [name, version, node, links]
      properties:
        name: { const: ouro }
        version: { type: string }
        node: { type: string }
        links: { type: object, additionalProperties: { type: string } }

    Sibling:
      type: object
      required: [etag, content_type, last_modified]
      oneOf: [{ required: [value] }, { required: [value_base64] }]
      properties:
        etag: { type: string }
        content_type: { type: string }
        last_modified: { $ref: "#/components/schemas/Time" }
        expires: { $ref: "#/components/schemas/Time" }
        meta: { type: object, additionalProperties: { type: string } }
        value: { type: string }
        value_base64: { type: string }
    Siblings:
      type: object
      required: [context, values]
      properties:
        context: { type: string }
        values: { type: array, minItems: 2, items: { $ref: "#/components/schemas/Sibling" } }
    Listing:
      type: object
      required: [items, more]
      properties:
        partial: { type: boolean, description: "For some keys too few replicas answered: keys may be missing, and deleted ones be there." }
        items:
          type: array
          items:
            type: object
            required: [etag]
            properties:
              key: { type: string }
              key_base64: { type: string }
              etag: { type: string }
              size: { $ref: "#/components/schemas/Count" }
              content_type: { type: string }
              last_modified: { $ref: "#/components/schemas/Time" }
              expires: { $ref: "#/components/schemas/Time" }
              siblings: { type: integer, minimum: 2 }
              value: { type: string }
              value_base64: { type: string }
        more: { type: boolean }
        cursor: { type: string }
        scan: { enum: [partition, cluster] }
        order: { enum: [key, token] }
    Batch:
      type: object
      required: [ops]
      properties:
        ops:
          type: array
          items:
            type: object
            required: [op, bucket]
            additionalProperties: { type: [string, number, boolean], description: "Any query parameter of the single request, such as r." }
            properties:
              op: { enum: [put, get, delete] }
              bucket: { type: string }
              key: { type: string }
              key_base64: { type: string }
              value: { type: string }
              value_base64: { type: string }
              content_type: { type: string }
              context: { type: string }
              ttl: { type: integer }
              idempotency_key: { type: string }
              meta: { type: object, additionalProperties: { type: string } }
    BatchResults:
      type: object
      required: [results]
      properties: { results: { type: array, items: { type: object, required: [status], additionalProperties: true, properties: { status: { type: integer } } } } }

    PropertiesWanted:
      type: object
      properties: &properties
        n: { type: integer, minimum: 1, description: Replicas of a key. }
        r: &quorum { oneOf: [{ const: quorum }, { type: integer, minimum: 1 }], description: "quorum is a majority of the replicas there are." }
        w: *quorum
        pr: { type: integer, minimum: 0 }
        pw: { type: integer, minimum: 0 }
        conflict: { enum: [siblings, lww], description: "lww keeps the latest and counts what it drops." }
        durability: { enum: [disk, os, memory] }
        sloppy: { type: boolean }
        require_context: { type: boolean, description: A write of a key that exists must say what it replaces. }
        watch: { type: boolean, description: Its changes can be followed. }
        ttl: { type: integer, minimum: 0, description: "Seconds, of writes that name none; 0: they stay." }
        siblings_max: { type: integer, minimum: 1 }
        value_max: { type: integer, minimum: 1 }
        placement: { type: string, description: "A delimiter, such as /: keys with the same part before it lie together, in order. Can only change while the bucket has no keys." }
        name: { type: string, description: "Ignored, as is configured: what GET shows may be sent back." }
        configured: { type: boolean }
        warnings: { type: array, items: { type: string }, description: "Only if there are any, such as fewer nodes than n. Ignored in a request." }
        change:
          type: object
          description: "While other quorums or replicas are on their way: what will be in force, and how many arcs have got there. Ignored in a request."
          properties:
            n: { type: integer }
            r: *quorum
            w: *quorum
            pr: { type: integer }
            pw: { type: integer }
            since: { $ref: "#/components/schemas/Time" }
            aborting: { type: boolean }
            arcs_done: { type: integer }
            arcs: { type: integer }
    Bucket:
      type: object
      required: &all [n, r, w, pr, pw, conflict, durability, sloppy, require_context, watch, ttl, siblings_max, value_max, placement]
      properties: *properties
    Buckets:
      type: object
      required: [epoch, defaults, buckets]
      properties:
        epoch: { $ref: "#/components/schemas/Count" }
        as_of: { $ref: "#/components/schemas/Time" }
        defaults: { $ref: "#/components/schemas/Bucket" }
        buckets: { type: array, items: { $ref: "#/components/schemas/Bucket" } }

    Ring:
      type: object
      required: [cluster, epoch, as_of, n, arcs, nodes, owners]
      properties:
        cluster: { $ref: "#/components/schemas/Hex16" }
        epoch: { $ref: "#/components/schemas/Count" }
        as_of: { $ref: "#/components/schemas/Time" }
        n: { $ref: "#/components/schemas/Count" }
        arcs: { $ref: "#/components/schemas/Count" }
        nodes: { type: array, items: { type: object, additionalProperties: true, required: [id, name, http, peer, zone, weight, reachable, arcs, share] } }
        owners: { $ref: "#/components/schemas/Names" }
        target: { $ref: "#/components/schemas/Names", description: "Who will own them, while a change runs." }
        phases: { type: array, items: { enum: [before, write_both, read_new, after] } }
    Place:
      type: object
      required: [bucket, token, arc, epoch, primary, preference_list, fallbacks]
      properties:
        bucket: { type: string }
        key: { type: string }
        key_base64: { type: string }
        token: { $ref: "#/components/schemas/Hex16" }
        arc: { $ref: "#/components/schemas/Count" }
        epoch: { $ref: "#/components/schemas/Count" }
        as_of: { $ref: "#/components/schemas/Time" }
        primary: { type: string }
        preference_list: { $ref: "#/components/schemas/Names" }
        phase: { type: string }
        reads: { $ref: "#/components/schemas/Names" }
        writes: { $ref: "#/components/schemas/Names" }
        fallbacks: { $ref: "#/components/schemas/Names" }
    Cluster:
      type: object
      required: [cluster, epoch, as_of, self, members, metadata, staged, change]
      additionalProperties: true
      properties:
        cluster: { $ref: "#/components/schemas/Hex16" }
        epoch: { $ref: "#/components/schemas/Count" }
        as_of: { $ref: "#/components/schemas/Time" }
        self: { type: string }
        members: { type: array, items: { type: object, additionalProperties: true, required: [id, name, http, peer, zone, weight, status, reachable, liveness] } }
        metadata: { type: object, additionalProperties: true, required: [leader, role, term, voters, learners] }
        staged: { type: array }
        change: { type: [object, "null"], additionalProperties: true }
    Stage:
      type: object
      required: [action]
      properties:
        action: { enum: [leave, replace, weight, zone, unstage, lost, feature_level] }
        node: { type: string }
        nodes: { type: array, items: { type: string } }
        with: { type: string }
        weight: { type: integer }
        zone: { type: string }
        accept_data_loss: { type: boolean }
    Plan:
      type: object
      required: [hash, epoch, actions, arcs, warnings]
      additionalProperties: true
      properties: { hash: { $ref: "#/components/schemas/Hex16" }, epoch: { $ref: "#/components/schemas/Count" }, warnings: { type: array }, binding: { type: string, enum: [none, weights, zones, coarse], description: "Why nodes will not hold what their weights ask for: one has a replica of every arc and can have no more, replicas must spread over zones, or there are few arcs for so many nodes (POST /v1/cluster/double)." } }
    Applied:
      type: object
      required: [epoch, changed, what]
      properties: { epoch: { $ref: "#/components/schemas/Count" }, changed: { type: boolean }, what: { type: string } }
    NodeDocuments:
      description: Made by the node that was asked out of what each says of itself. One that does not answer in time is stale and delays nobody.
      type: object
      required: [as_of, nodes]
      additionalProperties: true
      properties:
        as_of: { $ref: "#/components/schemas/Time" }
        nodes: { type: array, items: { type: object, required: [node, stale], additionalProperties: true, properties: { node: { type: string }, as_of: { $ref: "#/components/schemas/Time" }, stale: { type: boolean }, error: { type: string } } } }
