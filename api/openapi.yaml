# The contract of the REST API. Every node serves it at /openapi.json, and tests/contract validates all requests
# and responses of the integration tests against it. An object has only the fields listed here, unless it has
# additionalProperties: true.
openapi: 3.1.0
info:
  title: Ouro
  version: "1"
  summary: A peer-to-peer key-value store. Any node serves any request.
  description: |
    Values are raw bytes with their Content-Type; everything else is JSON. Times are RFC 3339 in UTC, sizes are in bytes,
    and durations are in seconds unless a name ends in `_us` or `_ms`. Every error is a Problem; programs should check `code`,
    `retryable` and `indeterminate`.

    A PUT or DELETE that sends the `Ouro-Context` of an earlier response replaces exactly the values that the response
    showed. Concurrent writes are kept as siblings. An arc is a partition of the ring.

    In a query string `+` is a space. Every operation with a body honors Content-Encoding (gzip, zstd), Content-Digest and
    Repr-Digest. A header that would change the meaning of a request, such as If-Match or Idempotency-Key, is rejected with
    400 by operations that cannot obey it.
  license: { name: Apache-2.0, identifier: Apache-2.0 }
servers:
  - url: http://localhost:7070
security: []
tags:
  - { name: values, description: Operations on one key. }
  - { name: scans, description: "Scans, batches and watches." }
  - { name: buckets, description: Bucket properties. }
  - { name: ring, description: Data placement. }
  - { name: cluster, description: "Membership and topology changes." }
  - { name: repair, description: Hinted handoff and anti-entropy. }
  - { name: node, description: "Health, statistics and configuration." }

# Removed from the served document.
x-shared:
  answer: &answer
    X-Request-Id: { required: true, schema: { type: string } }
    ETag: { schema: { type: string, pattern: '^(W/)?"[0-9a-f]+"$' } }
    Ouro-Context: { schema: { type: string } }
    Ouro-Replicas: { required: true, schema: { type: string, pattern: "^[0-9]+/[0-9]+$" }, description: "Replicas that responded, out of all replicas." }
    Ouro-Primaries: { required: true, schema: { type: string, pattern: "^[0-9]+$" }, description: How many of the responding replicas are primaries. }
    Ouro-Epoch: { required: true, schema: { type: string, pattern: "^[0-9]+$" } }
    Ouro-Siblings: { schema: { type: string, pattern: "^[0-9]+$" }, description: "The number of concurrent values, if there are several." }
    Server-Timing: { schema: { type: string, pattern: "(^|, )total;dur=[0-9.]+$" }, description: "Latency in milliseconds for the stages queue, coordinate, replica, storage and total. The stages overlap." }
    traceresponse: &trace { schema: { type: string, pattern: "^00-[0-9a-f]{32}-[0-9a-f]{16}-0[01]$" }, description: "The trace and span of a traced request (W3C Trace Context)." }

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
        - { name: Accept, in: header, schema: { type: string }, description: "The format of siblings: application/json (default) or multipart/mixed." }
        - { name: If-None-Match, in: header, schema: { type: string } }
        - { name: If-Modified-Since, in: header, schema: { type: string } }
        - { name: If-Match, in: header, schema: { type: string } }
        - { name: If-Unmodified-Since, in: header, schema: { type: string } }
        - { name: Range, in: header, schema: { type: string }, description: A single byte range. }
        - { name: If-Range, in: header, schema: { type: string } }
        - { name: Want-Repr-Digest, in: header, schema: { type: string }, description: "sha-256=1 requests a digest even if none was stored." }
      responses: &found
        "200": { $ref: "#/components/responses/Value" }
        "206": { $ref: "#/components/responses/Value" }
        "300": { $ref: "#/components/responses/Siblings" }
        "304": { description: Not modified., headers: *answer }
        "404": { $ref: "#/components/responses/NoValue" }
        "409": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "416": { $ref: "#/components/responses/Problem" }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    head:
      operationId: head_value
      tags: [values]
      summary: Read the headers of a value
      parameters: *read
      responses: *found
    put:
      operationId: put_value
      tags: [values]
      summary: Write a value
      description: Without Ouro-Context, the write replaces the values that its coordinator holds.
      parameters:
        - { $ref: "#/components/parameters/w" }
        - { $ref: "#/components/parameters/pw" }
        - { $ref: "#/components/parameters/durability" }
        - { $ref: "#/components/parameters/sloppy" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/timeout" }
        - { $ref: "#/components/parameters/context" }
        - { $ref: "#/components/parameters/idempotency" }
        - { name: Ouro-TTL, in: header, schema: { type: string, pattern: "^[0-9]{1,9}$" }, description: "Seconds until the value expires; 0 means never." }
        - { name: "Ouro-Meta-*", in: header, schema: { type: string }, description: "User metadata, stored and returned with the value." }
        - { name: Repr-Digest, in: header, schema: { type: string }, description: "sha-256=:…: or sha-512; the write is rejected if the body does not match." }
        - { name: Content-Encoding, in: header, schema: { enum: [identity, gzip, zstd] }, description: The body is decompressed before it is stored. }
        - { name: Prefer, in: header, schema: { type: string }, description: "return=representation returns the stored value." }
      requestBody: { required: true, content: { "*/*": {} }, description: "Any bytes, up to the bucket's value_max (at most 8 MiB)." }
      responses:
        "200": { $ref: "#/components/responses/Value" }
        "201": { description: The key did not exist., headers: *answer, content: { "*/*": {} } }
        "204": { description: An existing value was replaced., headers: *answer }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_value
      tags: [values]
      summary: Delete a key
      description: A retry with the same Idempotency-Key within an hour returns 204 and does not delete newer values.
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
        "204": { description: Deleted., headers: *answer }
        "404": { $ref: "#/components/responses/NoValue" }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/kv/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: list_keys
      tags: [scans]
      summary: Scan keys, optionally with their values
      description: A prefix that includes the bucket's placement delimiter queries one partition; any other scan queries the whole cluster.
      parameters:
        - { name: prefix, in: query, schema: { type: string } }
        - { name: start, in: query, schema: { type: string }, description: The inclusive lower bound. }
        - { name: end, in: query, schema: { type: string }, description: The exclusive upper bound. }
        - { name: limit, in: query, schema: { type: string, pattern: "^[0-9]+$" } }
        - { name: cursor, in: query, schema: { type: string }, description: The cursor from the previous page. }
        - { name: values, in: query, schema: { enum: ["0", "1"] } }
        - { name: reverse, in: query, schema: { enum: ["0", "1"] } }
        - { name: order, in: query, schema: { enum: [key, token] } }
        - { name: partial, in: query, schema: { enum: ["0", "1"] }, description: "If 1 and fewer than r replicas respond, use the available replicas and hints, and mark the response as partial." }
        - { $ref: "#/components/parameters/r" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/timeout" }
      responses:
        "200":
          description: A page of keys. With application/x-ndjson, one item per line to the end of the range. If a limit ends the stream earlier, the last line has "more" and the cursor. If a later page fails, the last line has "problem" (code, detail, retryable, cursor), and the body is cut off.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Listing" } }
            application/x-ndjson: { schema: { type: string } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    post:
      operationId: create_value
      tags: [values]
      summary: Write a value under a generated key
      description: The key is a version 7 UUID or, with an Idempotency-Key, a version 8 UUID derived from it.
      parameters:
        - { $ref: "#/components/parameters/w" }
        - { $ref: "#/components/parameters/pw" }
        - { $ref: "#/components/parameters/durability" }
        - { $ref: "#/components/parameters/sloppy" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/timeout" }
        - { $ref: "#/components/parameters/idempotency" }
        - { name: Ouro-TTL, in: header, schema: { type: string, pattern: "^[0-9]{1,9}$" } }
        - { name: "Ouro-Meta-*", in: header, schema: { type: string }, description: "User metadata, stored and returned with the value." }
        - { name: X-Forwarded-Prefix, in: header, schema: { type: string }, description: The path prefix of a proxy; it is prepended to Location. }
      requestBody: { required: true, content: { "*/*": {} } }
      responses:
        "201":
          description: Written.
          headers: { Location: { required: true, schema: { type: string, pattern: "/v1/kv/" }, description: "An absolute path; for HTTP/1.0 without X-Forwarded-Prefix, a relative reference." } }
          content: { "*/*": {} }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/batch:
    post:
      operationId: batch
      tags: [scans]
      summary: Execute many operations, each with its own result
      description: >-
        A batch is not atomic. Once the results total 16 MiB, the remaining gets are not executed and return status 503 with
        code batch_full. Request those keys again.
      parameters:
        - { name: Idempotency-Key, in: header, schema: { type: string }, description: Makes every write of the batch safe to retry unless it has its own idempotency_key. }
      requestBody: { required: true, content: { application/json: { schema: { $ref: "#/components/schemas/Batch" } } } }
      responses:
        "200": { description: One result per operation in request order., content: { application/json: { schema: { $ref: "#/components/schemas/BatchResults" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/watch/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: watch
      tags: [scans]
      summary: Watch the changes of a bucket that has the watch property
      description: |
        The events are put, delete, cursor, resync and end. The data of put and delete is {"key"|"key_base64","etag","context"}. Each change is
        delivered at least once, in order per key. A cursor works on any node; one that is too old is rejected with 410.
      parameters:
        - { name: prefix, in: query, schema: { type: string } }
        - { name: since, in: query, schema: { type: string }, description: "now, 0 (all existing keys first) or a cursor." }
        - { name: feed, in: query, schema: { enum: [sse, longpoll] } }
        - { name: timeout, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: "Milliseconds that a long poll waits, up to 600000; default 55000." }
        - { name: Last-Event-ID, in: header, schema: { type: string } }
      responses:
        "200":
          description: An event stream, or a single response with feed=longpoll.
          content:
            text/event-stream: { schema: { type: string } }
            application/json: { schema: { type: object, additionalProperties: true } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/buckets:
    get:
      operationId: get_buckets
      tags: [buckets]
      summary: List the configured buckets and the defaults
      responses:
        "200": &buckets { description: Properties., content: { application/json: { schema: { $ref: "#/components/schemas/Buckets" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
    put:
      operationId: put_defaults
      tags: [buckets]
      summary: Change the defaults
      description: >-
        n and placement are fixed when the cluster is created. New quorums take effect as for a bucket with keys; see the change field of the defaults.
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
      summary: Get the effective properties of a bucket
      responses:
        "200": &bucket { description: Its properties., content: { application/json: { schema: { $ref: "#/components/schemas/Bucket" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
    put:
      operationId: put_bucket
      tags: [buckets]
      summary: Configure a bucket
      description: >-
        Omitted properties take the default values. If the bucket has keys, a new n, or quorums that could miss an acknowledged write, take
        effect arc by arc after the replicas have caught up; see the change field of the response. Only one change runs at a time (409).
        placement can change only while the bucket is empty. Invalid combinations return 422. While a node is unreachable, a configured
        bucket that appears empty cannot change n or placement (409, naming the node), because that node may hold keys.
      requestBody: { required: false, content: { application/json: { schema: { $ref: "#/components/schemas/PropertiesWanted" } } } }
      responses:
        "200": *bucket
        "201": *bucket
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_bucket
      tags: [buckets]
      summary: Drop or truncate a bucket
      description: >-
        Deleted keys do not reappear, even from nodes that were down. Returns 404 if the bucket is not configured and has no keys.
      parameters:
        - { name: keep, in: query, schema: { enum: [properties] }, description: "Truncate: delete all keys and keep the properties. Also works for a bucket that was never configured." }
      responses:
        "204": { description: The keys are deleted. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/ring:
    get:
      operationId: get_ring
      tags: [ring]
      summary: Get the owner of each arc
      responses:
        "200": { description: The ring., content: { application/json: { schema: { $ref: "#/components/schemas/Ring" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
  /v1/ring/locate/{bucket}/{key}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { $ref: "#/components/parameters/key" }]
    get:
      operationId: get_place
      tags: [ring]
      summary: Locate the replicas of a key
      responses:
        "200": { description: The key's placement., content: { application/json: { schema: { $ref: "#/components/schemas/Place" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
  /v1/ring/what-if:
    post:
      operationId: what_if
      tags: [ring]
      summary: Analyze the effect of node failures, joins or leaves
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
        "200": { description: Success., content: { application/json: { schema: { type: object, additionalProperties: true } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/cluster:
    get:
      operationId: get_cluster
      tags: [cluster]
      summary: Get the members, the metadata group, and staged and running changes
      responses:
        "200": { description: The cluster as seen by this node., content: { application/json: { schema: { $ref: "#/components/schemas/Cluster" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
  /v1/cluster/stage:
    post:
      operationId: stage_change
      tags: [cluster]
      summary: Stage a topology change; no data moves until it is committed
      requestBody: { required: true, content: { application/json: { schema: { $ref: "#/components/schemas/Stage" } } } }
      responses: &applied
        "200": { description: Done., content: { application/json: { schema: { $ref: "#/components/schemas/Applied" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/cluster/plan:
    post:
      operationId: plan_change
      tags: [cluster]
      summary: Compute the plan for all staged changes
      responses:
        "200": { description: The plan., content: { application/json: { schema: { $ref: "#/components/schemas/Plan" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/cluster/commit:
    post:
      operationId: commit_plan
      tags: [cluster]
      summary: Commit a plan, if its hash is still current
      requestBody: { required: true, content: { application/json: { schema: { type: object, required: [plan], properties: { plan: { $ref: "#/components/schemas/Hex16" } } } } } }
      responses: *applied
  /v1/cluster/abort:
    post:
      operationId: abort_change
      tags: [cluster]
      summary: Abort and roll back the running change
      requestBody: { required: false, content: { application/json: { schema: { type: object, properties: { change: { type: integer } } } } } }
      responses: *applied
  /v1/cluster/double:
    post:
      operationId: double_arcs
      tags: [cluster]
      summary: Split every arc in two; no data moves
      description: "`arcs` is the new number of arcs. With `dry_run`, the response shows the result and nothing changes."
      requestBody: { required: false, content: { application/json: { schema: { type: object, properties: { arcs: { type: integer }, dry_run: { type: boolean } } } } } }
      responses: *open
  /v1/transfers:
    get:
      operationId: get_transfers
      tags: [cluster]
      summary: Get the progress of data transfers
      responses: *open

  /v1/hints:
    get: { operationId: get_hints, tags: [repair], summary: Get the hints waiting for delivery, parameters: [{ $ref: "#/components/parameters/node" }], responses: &nodes { "200": { description: One document per node., content: { application/json: { schema: { $ref: "#/components/schemas/NodeDocuments" } } } }, 4XX: { $ref: "#/components/responses/Problem" }, 5XX: { $ref: "#/components/responses/Problem" } } }
  /v1/hints/pause:
    post: { operationId: pause_hints, tags: [repair], summary: Pause hint delivery, requestBody: &target { required: false, content: { application/json: { schema: { type: object, properties: { target: { type: string }, timeout_ms: { type: integer } } } } } }, responses: *open }
  /v1/hints/resume:
    post: { operationId: resume_hints, tags: [repair], summary: Resume hint delivery, requestBody: *target, responses: *open }
  /v1/hints/sync:
    post: { operationId: sync_hints, tags: [repair], summary: "Wait until a node has every write that the other members have now; 504 lists what is missing", requestBody: *target, responses: *open }
  /v1/anti-entropy:
    get: { operationId: get_anti_entropy, tags: [repair], summary: Get the differences between replicas, parameters: [{ $ref: "#/components/parameters/node" }, { name: arcs, in: query, schema: { const: all } }], responses: *nodes }
  /v1/anti-entropy/pause:
    post: { operationId: pause_anti_entropy, tags: [repair], summary: "Pause anti-entropy; 503 names the members that could not be reached", requestBody: &arc { required: false, content: { application/json: { schema: { type: object, properties: { arc: { type: integer } } } } } }, responses: *open }
  /v1/anti-entropy/resume:
    post: { operationId: resume_anti_entropy, tags: [repair], summary: Resume anti-entropy, requestBody: *arc, responses: *open }
  /v1/anti-entropy/run:
    post: { operationId: run_anti_entropy, tags: [repair], summary: "Run anti-entropy now, for one arc or all", requestBody: *arc, responses: *open }
  /v1/debug/key/{bucket}/{key}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { $ref: "#/components/parameters/key" }]
    get:
      operationId: debug_key
      tags: [repair]
      summary: Show each replica's copy of a key and the result of a read
      description: >-
        "replicas" also lists, with the role "fallback", the nodes that hold hints for the key and those that may hold some but did not respond.
        "log" lists up to 100 of the key's writes from the replica's dot log, each marked live or dead. Writes that all replicas have seen are removed from the log.
        "hints" lists up to 100 hints for each target; "hints_complete" is false if there are more.
        "last_repair" is when a read repair, a hint or anti-entropy last changed this copy, or null if that has not happened since "repairs_known_since".
        "live" includes expired values that have not been dropped yet. With last-writer-wins, "lost" in "answer" lists the etags of losing values that are still stored.
      responses: *open

  /v1/overview:
    get: { operationId: get_overview, tags: [node], summary: Get an overview of the cluster, responses: *open }
  /v1/events:
    get:
      operationId: get_events
      tags: [node]
      summary: Stream changes to the overview
      description: The events are snapshot, patch (RFC 7396), sample, fact, resync and bye.
      parameters:
        - { name: topics, in: query, schema: { type: string }, description: "overview, metrics, events" }
        - { name: Last-Event-ID, in: header, schema: { type: string } }
      responses:
        "200": { description: Events., content: { text/event-stream: { schema: { type: string } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/slow:
    get: { operationId: get_slow, tags: [node], summary: Get the slowest recent requests, parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/used-buckets:
    get:
      operationId: get_used_buckets
      tags: [buckets]
      summary: List the buckets that have been written to
      description: '"buckets": [{"name"}], configured or not, at most 1000 per node. While "more" is true, "cursor" names the next page; "partial" says that a node''s names may be missing. A bucket whose keys were all deleted is listed until it is dropped.'
      parameters: [{ $ref: "#/components/parameters/node" }, { name: cursor, in: query, schema: { type: string }, description: The cursor of the previous page. }]
      responses: *nodes
  /v1/hot-keys:
    get: { operationId: get_hot_keys, tags: [node], summary: Get the most requested keys, parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/config:
    get: { operationId: get_config, tags: [node], summary: Get the effective settings and their sources, parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/liveness:
    get: { operationId: get_liveness, tags: [cluster], summary: "Get the connectivity matrix: how each node sees every other", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/sightings:
    get:
      operationId: get_sightings
      tags: [cluster]
      summary: Get the liveness history
      description: 'The state changes that each node has observed since it started, as "members": [{"node", "seen": [{"at", "state", "degraded"}]}], oldest first.'
      parameters:
        - { $ref: "#/components/parameters/node" }
        - { name: of, in: query, schema: { type: string }, description: "Only the history of this member. The default is all members." }
      responses: *nodes
  /v1/arcs:
    get:
      operationId: get_arcs
      tags: [node]
      summary: Get the load and size of each arc replica
      description: 'Columns: "reads" and "writes" are per second, "bytes" is null until measured, and "hints" counts the hints held for other nodes.'
      parameters: [{ $ref: "#/components/parameters/node" }]
      responses: *nodes
  /v1/transfers/incoming:
    get: { operationId: get_incoming, tags: [cluster], summary: Get the arcs that each node is receiving, parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/log:
    get:
      operationId: get_log
      tags: [node]
      summary: Get the recent log lines of the nodes
      parameters:
        - { $ref: "#/components/parameters/node" }
        - { name: level, in: query, schema: { enum: [trace, debug, info, warn, error] }, description: The minimum level. }
        - { name: lines, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: Lines per node; default 200. }
      responses: *nodes
  /v1/config/reload:
    post: { operationId: reload_config, tags: [node], summary: "Reload the configuration, and report what changed and what needs a restart", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/compact:
    post: { operationId: compact, tags: [node], summary: "Start rewriting all table files without their garbage; returns at once", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/compaction:
    get: { operationId: get_compaction, tags: [node], summary: "Progress of the latest compaction started by POST /v1/compact", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/history:
    get:
      operationId: get_history
      tags: [node]
      summary: Get recent metric time series
      parameters:
        - { $ref: "#/components/parameters/node" }
        - { name: series, in: query, schema: { type: string } }
        - { name: step, in: query, schema: { type: string, pattern: "^[0-9]+$" } }
      responses: *nodes

  /:
    get:
      operationId: get_index
      tags: [node]
      summary: "Get the service index; browsers are redirected to the dashboard"
      responses:
        "200": { description: Version and links., content: { application/json: { schema: { $ref: "#/components/schemas/Index" } } } }
        "302": { description: Redirect to /ui/., headers: { Location: { required: true, schema: { type: string } } } }
        4XX: { $ref: "#/components/responses/Problem" }
  /livez:
    get: &health
      operationId: get_livez
      tags: [node]
      summary: Liveness probe
      parameters: [{ name: verbose, in: query, allowEmptyValue: true, schema: { type: string }, description: Include the result of every check. }]
      responses:
        "200": { description: The check passed., content: &checks { application/json: { schema: { $ref: "#/components/schemas/Health" } }, text/plain: { schema: { type: string } } } }
        "503": { description: "The check failed; the body gives the reasons.", content: *checks }
        4XX: { $ref: "#/components/responses/Problem" }
  /readyz:
    get: { <<: *health, operationId: get_readyz, summary: Readiness probe }
  /startupz:
    get: { <<: *health, operationId: get_startupz, summary: Startup probe }
  /ui/:
    get: &page
      operationId: get_dashboard
      tags: [node]
      summary: The dashboard
      description: Query parameters are interpreted by the page.
      responses:
        "200": { description: A self-contained HTML page., content: { text/html: { schema: { type: string } } } }
        "302": { description: Redirect to /ui/., headers: { Location: { required: true, schema: { type: string } } } }
        "304": { description: Not modified. }
        4XX: { $ref: "#/components/responses/Problem" }
  /ui:
    get: { <<: *page, operationId: get_way_to_dashboard, summary: Redirect to the dashboard }
  /metrics:
    get:
      operationId: get_metrics
      tags: [node]
      summary: Get Prometheus metrics
      responses:
        "200": { description: The Prometheus text exposition format., content: { text/plain: { schema: { type: string } }, application/openmetrics-text: { schema: { type: string } } } }
        4XX: { $ref: "#/components/responses/Problem" }
  /openapi.json:
    get:
      operationId: get_openapi_json
      tags: [node]
      summary: Get this document as JSON
      responses: *open
  /openapi.yaml:
    get:
      operationId: get_openapi_yaml
      tags: [node]
      summary: Get this document as YAML
      responses:
        "200": { description: YAML., content: { application/yaml: { schema: { type: string } } } }
        4XX: { $ref: "#/components/responses/Problem" }

components:
  parameters:
    bucket: { name: bucket, in: path, required: true, schema: { type: string, pattern: "^[A-Za-z0-9._-]{1,255}$" } }
    key: { name: key, in: path, required: true, schema: { type: string, minLength: 1 }, description: "The rest of the path, including slashes. It is percent-decoded once and must then be 1 to 4096 bytes long." }
    node: { name: node, in: query, schema: { type: string }, description: Query only this node. }
    r: { name: r, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: Replicas that must respond to the read. }
    w: { name: w, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: "Replicas, or hints for them, that must acknowledge the write." }
    pr: { name: pr, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: How many of r must be primaries. }
    pw: { name: pw, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: How many of w must be primaries. }
    consistency: { name: consistency, in: query, schema: { enum: [one, quorum, all, strict] }, description: "Sets both r and w; strict counts primaries only." }
    durability: { name: durability, in: query, schema: { enum: [disk, os, memory] }, description: How durable the write must be before a replica acknowledges it. }
    sloppy: { name: sloppy, in: query, schema: { enum: ["true", "false"] }, description: "Whether fallback nodes may accept the write for unavailable primaries." }
    timeout: { name: timeout, in: query, schema: { type: string, pattern: "^[0-9]+$" }, description: "Milliseconds, up to 60000; default 5000." }
    context: { name: Ouro-Context, in: header, schema: { type: string }, description: The context of the response whose values this write replaces. }
    idempotency: { name: Idempotency-Key, in: header, schema: { type: string }, description: A write that is retried with the same key is applied only once. }

  responses:
    Problem:
      description: An error.
      headers: { X-Request-Id: { required: true, schema: { type: string } }, traceresponse: *trace }
      content: { application/problem+json: { schema: { $ref: "#/components/schemas/Problem" } } }
    NoValue:
      description: The key does not exist; the returned context can be used to create it.
      headers: *answer
      content: { application/problem+json: { schema: { $ref: "#/components/schemas/Problem" } } }
    Value:
      description: The stored value.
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
      description: The key has concurrent values. Merge them and PUT the result with this context.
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
        code: { type: string, pattern: "^[a-z_0-9]+$", description: A stable identifier whose meaning never changes. }
        detail: { type: string, description: What failed and what to do. }
        retryable: { type: boolean, description: The same request may succeed later. }
        indeterminate: { type: boolean, description: "The write may or may not have taken effect." }
        acked: { $ref: "#/components/schemas/Count" }
        needed: { $ref: "#/components/schemas/Count" }
        request_id: { type: string }
        trace_id: { type: string, pattern: "^[0-9a-f]{32}$", description: The trace ID if the request had a traceparent. }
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
        partial: { type: boolean, description: "Too few replicas responded for some arcs, so keys may be missing and deleted keys may be included." }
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
        n: { type: integer, minimum: 1, description: Replicas of each key. }
        r: &quorum { oneOf: [{ const: quorum }, { type: integer, minimum: 1 }], description: "quorum is a majority of the existing replicas." }
        w: *quorum
        pr: { type: integer, minimum: 0 }
        pw: { type: integer, minimum: 0 }
        conflict: { enum: [siblings, lww], description: "siblings returns all concurrent values; lww returns only the latest." }
        durability: { enum: [disk, os, memory] }
        sloppy: { type: boolean }
        require_context: { type: boolean, description: A write to an existing key must have an Ouro-Context. }
        watch: { type: boolean, description: Whether the bucket can be watched. }
        ttl: { type: integer, minimum: 0, description: "The TTL in seconds of writes without Ouro-TTL; 0 means no expiry." }
        siblings_max: { type: integer, minimum: 1 }
        value_max: { type: integer, minimum: 1 }
        placement: { type: string, description: "A delimiter, such as /. Keys that are equal up to it are stored together, in order. Can change only while the bucket is empty." }
        name: { type: string, description: "Ignored in a request, like configured, so that a GET response can be sent back." }
        configured: { type: boolean }
        warnings: { type: array, items: { type: string }, description: "Present only if there are warnings, such as fewer nodes than n. Ignored in a request." }
        change:
          type: object
          description: "Present while n or the quorums are changing: the target values and the number of arcs that are done. Ignored in a request."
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
        target: { $ref: "#/components/schemas/Names", description: "The future owners, while a change runs." }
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
        founding: { type: [string, "null"], description: "The founding id, which tells apart clusters that were founded from the same configuration. Null at feature level 1." }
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
      properties: { hash: { $ref: "#/components/schemas/Hex16" }, epoch: { $ref: "#/components/schemas/Count" }, warnings: { type: array }, binding: { type: string, enum: [none, weights, zones, coarse], description: "Why loads do not follow the weights. weights: a node already has a replica of every arc. zones: replicas must be spread across zones. coarse: there are too few arcs for the number of nodes (see POST /v1/cluster/double)." } }
    Applied:
      type: object
      required: [epoch, changed, what]
      properties: { epoch: { $ref: "#/components/schemas/Count" }, changed: { type: boolean }, what: { type: string } }
    NodeDocuments:
      description: Assembled from each node's own report. A node that does not respond in time is marked stale and does not delay the response.
      type: object
      required: [as_of, nodes]
      additionalProperties: true
      properties:
        as_of: { $ref: "#/components/schemas/Time" }
        nodes: { type: array, items: { type: object, required: [node, stale], additionalProperties: true, properties: { node: { type: string }, as_of: { $ref: "#/components/schemas/Time" }, stale: { type: boolean }, error: { type: string } } } }
