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
    showed, and others remain as siblings. By default, writes without a context create no siblings among themselves.
    An arc is a partition of the ring.

    A bucket whose `type` is document, counter or set merges concurrent writes by itself. It returns no siblings and no
    contexts, and rejects `Ouro-Context` with 400 unsupported_field. An operation that a type lacks fails with 409 wrong_type.

    In a query string `+` is a space, and a boolean may also be written as 1 or 0.
    Every operation with a body honors Content-Encoding (gzip, zstd), Content-Digest and
    Repr-Digest. A header that would change the meaning of a request, such as If-Match, is rejected with 400 by operations
    that cannot obey it. Administrative operations ignore Idempotency-Key, except for a POST to /v1/auth, /v1/backup or /v1/shards.
    An unknown `Ouro-` header, or an option of a key that has no effect, is named in the response header `Ouro-Warning`.

    A node that requires authentication responds with 401 to a request without a valid token or client certificate, with 403 if
    the user lacks a grant, and with 429 beyond the user's rate limit. Only the probes and the dashboard's page are open.

    Any request may name its cluster in the header `Ouro-Cluster`. A node of another cluster rejects it with 421 wrong_cluster,
    before authentication.

    Web pages of other origins get 403 foreign_origin unless the setting cors_origins lists them. For those it lists, every path
    answers a CORS preflight (OPTIONS) with 204 and without authentication, and every response exposes its headers.
  license: { name: Apache-2.0, identifier: Apache-2.0 }
servers:
  - url: http://localhost:7070
security: [{ token: [] }, { certificate: [] }, {}]
tags:
  - { name: values, description: Operations on one key. }
  - { name: scans, description: "Scans, batches and watches." }
  - { name: indexes, description: "Indexes on JSON fields, and queries." }
  - { name: strong, description: "Transactions, leases, locks and shards. Buckets without conflict=strong reject them with 400 cas_needs_strong." }
  - { name: dynamodb, description: "The DynamoDB API, which AWS documents." }
  - { name: buckets, description: Bucket properties. }
  - { name: ring, description: Data placement. }
  - { name: cluster, description: "Membership and topology changes." }
  - { name: repair, description: Hinted handoff and anti-entropy. }
  - { name: auth, description: "Users, roles and tokens." }
  - { name: backup, description: What ouro backup reads and writes. }
  - { name: node, description: "Health, statistics and configuration." }

# Removed from the served document.
x-shared:
  binary: &binary { application/octet-stream: { schema: { type: string, format: binary } } }
  # A value may have any type. Code generators take the first, and send bytes only if it has a binary schema.
  bytes: &bytes { application/octet-stream: { schema: { type: string, format: binary }, example: hello }, "*/*": {} }
  answer: &answer
    X-Request-Id: { required: true, schema: { type: string } }
    ETag: { schema: { type: string, pattern: '^(W/)?"[0-9a-f]+"$' } }
    Ouro-Context: { schema: { type: string } }
    Ouro-Type: &type { schema: { enum: [document, counter, set] }, description: "The bucket's type, unless that is value." }
    Ouro-Replicas: { required: true, schema: { type: string, pattern: "^[0-9]+/[0-9]+$" }, description: "Replicas that responded, out of all replicas." }
    Ouro-Primaries: { required: true, schema: { type: string, pattern: "^[0-9]+$" }, description: How many of the responding replicas are primaries. }
    Ouro-May-Return: { schema: { enum: ["true"] }, description: "Of a delete without a context, a patch that removes a field or member, or a document's put, that reached no majority of the primaries, or did not hear from nodes that can have acknowledged a put by themselves, or may have missed a value from before its bucket was configured: an earlier value can come back. In a batch, the field may_return." }
    Ouro-Time: &time { schema: { type: string, pattern: "^[0-9]+$" }, description: "The cluster's time in microseconds since 1970, for a batch and for a write with an Idempotency-Key." }
    Ouro-Missed: &missed { schema: { type: string }, example: "n3, n6", description: "Of a scan or a set, in a bucket that is sloppy or has a low w: nodes that are down or hold undelivered hints, and are enough to hold all copies of a write, so keys may be missing." }
    Ouro-Cluster: &cluster_id { schema: { type: string, pattern: '^[0-9a-f]{16}(\.[0-9a-f]{16})?$' }, description: "The value that names this cluster, if the request had `Ouro-Cluster: *`." }
    Ouro-Epoch: { required: true, schema: { type: string, pattern: "^[0-9]+$" } }
    Ouro-Siblings: { schema: { type: string, pattern: "^[0-9]+$" }, description: "The number of concurrent values, if there are several." }
    Server-Timing: { schema: { type: string, pattern: "(^|, )total;dur=[0-9.]+$" }, description: "Latency in milliseconds for the stages queue, coordinate, replica, storage and total. The stages overlap." }
    traceresponse: &trace { schema: { type: string, pattern: "^00-[0-9a-f]{32}-[0-9a-f]{16}-0[01]$" }, description: "The trace and span of a traced request (W3C Trace Context)." }

paths:
  /v1/kv/{bucket}/{key}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { $ref: "#/components/parameters/key" }, { $ref: "#/components/parameters/query_key" }]
    get:
      operationId: get_value
      tags: [values]
      summary: Read a value
      description: |
        A document is application/json, with its names sorted and its numbers as they were written. A counter is a decimal
        number in text/plain, and may exceed 64 bits. A set is a page of its members in byte order,
        `{"members":["a"],"more":false,"cursor":""}`, whose ETag is that of the page. An empty set does not exist.
      parameters: &read
        - { $ref: "#/components/parameters/r" }
        - { $ref: "#/components/parameters/pr" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/scope" }
        - { $ref: "#/components/parameters/timeout" }
        - { name: member, in: query, schema: { type: string }, description: 'Sets: returns {"member":"a"}, with Ouro-Expires if it expires, or 404. Excludes limit and cursor.' }
        - { name: limit, in: query, schema: { type: integer, minimum: 0 }, description: "Sets: the most members of a page, from 1 to 10000; default 1000." }
        - { name: cursor, in: query, schema: { type: string }, description: "Sets: the cursor of the previous page. A page can be short, or empty, while more is true." }
        - { $ref: "#/components/parameters/expected_type" }
        - { name: Accept, in: header, schema: { type: string }, description: "The format of siblings: application/json (default) or multipart/mixed." }
        - { name: If-None-Match, in: header, schema: { type: string } }
        - { name: If-Modified-Since, in: header, schema: { type: string } }
        - { name: If-Match, in: header, schema: { type: string } }
        - { name: If-Unmodified-Since, in: header, schema: { type: string } }
        - { name: Range, in: header, schema: { type: string }, description: A single byte range. }
        - { name: If-Range, in: header, schema: { type: string } }
        - { name: Prefer, in: header, schema: { type: string }, description: "small-headers omits the Ouro-Meta-* headers if there are more than 64 or they exceed 8 KiB." }
        - { name: Want-Repr-Digest, in: header, schema: { type: string }, description: "sha-256=1 requests a digest even if none was stored." }
      responses: &found
        "200": { $ref: "#/components/responses/Value" }
        "206": { $ref: "#/components/responses/Value" }
        "300": { $ref: "#/components/responses/Siblings" }
        "304": { description: Not modified., headers: *answer }
        "404": { $ref: "#/components/responses/NoValue" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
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
      description: >-
        Without Ouro-Context, the write replaces the values that a majority acknowledged before it began. In a document bucket the body must be
        a JSON object (400 bad_body) within the limits of PATCH, whatever its Content-Type; it replaces all fields, and Prefer is ignored.
        Counters and sets have no PUT (409 wrong_type).
      parameters:
        - { $ref: "#/components/parameters/expected_type" }
        - { $ref: "#/components/parameters/w" }
        - { $ref: "#/components/parameters/pw" }
        - { $ref: "#/components/parameters/durability" }
        - { $ref: "#/components/parameters/sloppy" }
        - { $ref: "#/components/parameters/only_missing" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/scope" }
        - { $ref: "#/components/parameters/timeout" }
        - { $ref: "#/components/parameters/context" }
        - { $ref: "#/components/parameters/idempotency" }
        - { $ref: "#/components/parameters/retry" }
        - { $ref: "#/components/parameters/if_fence" }
        - { $ref: "#/components/parameters/if_match" }
        - { $ref: "#/components/parameters/if_none_match" }
        - { name: Ouro-Lease, in: header, schema: { type: string }, description: "Strong buckets: attaches the key to this lease. A PUT without it detaches the key." }
        - { name: Ouro-TTL, in: header, schema: { type: string, pattern: "^([0-9]{1,10}|keep)$" }, description: "Seconds until the value expires; 0 means never. With keep, a key that exists keeps its expiry, and a new one gets the bucket's TTL." }
        - { name: "Ouro-Meta-*", in: header, schema: { type: string }, description: "User metadata, stored and returned with the value. Values are UTF-8; non-ASCII bytes of names are percent-encoded." }
        - { name: Repr-Digest, in: header, schema: { type: string }, description: "sha-256=:…: or sha-512; the write is rejected if the body does not match." }
        - { name: Content-Encoding, in: header, schema: { enum: [identity, gzip, zstd] }, description: The body is decompressed before it is stored. }
        - { name: Prefer, in: header, schema: { type: string }, description: "return=representation returns the stored value. With Ouro-TTL: keep, fallback-ttl=SECONDS is the TTL if the key has no value." }
      requestBody: { required: true, content: *bytes, description: "Any bytes, up to the bucket's value_max (at most 8 MiB)." }
      responses:
        "200": { $ref: "#/components/responses/Value" }
        "201": { description: The key did not exist., headers: *answer, content: *bytes }
        "204": { description: An existing value was replaced., headers: *answer }
        "409": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    patch:
      operationId: patch_value
      tags: [values]
      summary: Change fields of a document or a strong value, or members of a set
      description: |
        The bucket's type decides how the body is read; its Content-Type is ignored. A patch of an absent key creates it.

        For a document, the body is a JSON merge patch (RFC 7396), which is applied atomically. Concurrent patches of different fields
        both survive. A document has at most 1,024 entries, 16 levels and 1 MiB.

        For a set, the body lists at most 1,000 members to add and to remove, and is atomic for each member only. The key and a member
        together have at most 4 KiB. If an add and a removal of a member overlap, the later timestamp wins; in a sloppy bucket or
        between regions, the add does. Removing members needs the verb delete besides write.

        In a strong bucket, the body is a JSON merge patch of the stored value, which must be a JSON object (409 not_a_document). The key
        keeps its content type, metadata and lease. Conditions apply to strong buckets only, which also accept Ouro-Type: document.
      parameters:
        - { name: renew, in: query, schema: { type: boolean }, description: "Documents and strong buckets: Ouro-TTL, or else the bucket's TTL, applies to the whole document even if it exists." }
        - { $ref: "#/components/parameters/if_fence" }
        - { $ref: "#/components/parameters/if_match" }
        - { $ref: "#/components/parameters/if_none_match" }
        - { $ref: "#/components/parameters/w" }
        - { $ref: "#/components/parameters/pw" }
        - { $ref: "#/components/parameters/durability" }
        - { $ref: "#/components/parameters/sloppy" }
        - { $ref: "#/components/parameters/only_missing" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/scope" }
        - { $ref: "#/components/parameters/timeout" }
        - { $ref: "#/components/parameters/idempotency" }
        - { $ref: "#/components/parameters/retry" }
        - { $ref: "#/components/parameters/expected_type" }
        - { name: Ouro-TTL, in: header, schema: { type: string, pattern: "^([0-9]{1,10}|keep)$" }, description: "Seconds until expiry; 0 means never. It applies to a document only if the patch creates or renews it. In a set it applies to each added member; with keep, a member that exists keeps its expiry." }
      requestBody:
        required: true
        content:
          application/merge-patch+json:
            schema: { type: object, additionalProperties: true }
            example: { name: Ann, address: { city: Oslo }, phone: null }
          application/json:
            schema: { $ref: "#/components/schemas/SetPatch" }
            example: { add: [tea], remove: [milk] }
      responses:
        "204": { description: Applied., headers: *answer }
        "400": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "422": { $ref: "#/components/responses/Problem" }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_value
      tags: [values]
      summary: Delete a key
      description: >-
        A retry with the same Idempotency-Key within an hour returns 204 and does not delete newer values. A set is the exception: its members
        are removed page by page, a timeout is indeterminate, and a retry also removes members that were added since.
      parameters:
        - { $ref: "#/components/parameters/expected_type" }
        - { $ref: "#/components/parameters/w" }
        - { $ref: "#/components/parameters/pw" }
        - { $ref: "#/components/parameters/durability" }
        - { $ref: "#/components/parameters/sloppy" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/scope" }
        - { $ref: "#/components/parameters/timeout" }
        - { $ref: "#/components/parameters/context" }
        - { $ref: "#/components/parameters/idempotency" }
        - { $ref: "#/components/parameters/retry" }
        - { $ref: "#/components/parameters/if_fence" }
        - { $ref: "#/components/parameters/if_match" }
        - { $ref: "#/components/parameters/if_none_match" }
      responses:
        "204": { description: Deleted., headers: *answer }
        "404": { $ref: "#/components/responses/NoValue" }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    post:
      operationId: add_to_number
      tags: [strong, values]
      summary: Add to a counter, or atomically to a number in a strong bucket
      description: |
        An absent key counts as 0, and a sum beyond a 64-bit signed integer fails with 409 overflow. Needs the verbs read and write.

        In a counter bucket the response is the coordinator's sum. It is not atomic: two clients can get the same sum, so it is no
        source of IDs. Quorum parameters apply to counters only, and conditions to strong buckets only.

        In a strong bucket the value must be a decimal number (409 not_a_number). Other value buckets give 400 cas_needs_strong.
      parameters:
        - { name: add, in: query, required: true, schema: { type: string, pattern: "^-?[0-9]+([.][0-9]+)?([eE][-+]?[0-9]+)?$" }, example: "-3", description: "A 64-bit signed integer, unless decimal is set." }
        - { name: decimal, in: query, schema: { type: boolean }, description: "Strong buckets: add exact decimal numbers of up to 38 significant digits." }
        - { name: field, in: query, schema: { type: string }, description: "Strong buckets: add to this field of a JSON object (409 not_a_document otherwise). A path of names separated by dots, in which a backslash escapes. An absent or null field counts as 0." }
        - { name: Ouro-TTL, in: header, schema: { type: string, pattern: "^([0-9]{1,10}|keep)$" }, description: "Seconds until the key expires, if this request creates it; 0 means never. A key that exists always keeps its expiry." }
        - { $ref: "#/components/parameters/w" }
        - { $ref: "#/components/parameters/pw" }
        - { $ref: "#/components/parameters/durability" }
        - { $ref: "#/components/parameters/sloppy" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/scope" }
        - { $ref: "#/components/parameters/expected_type" }
        - { $ref: "#/components/parameters/timeout" }
        - { $ref: "#/components/parameters/idempotency" }
        - { $ref: "#/components/parameters/retry" }
        - { $ref: "#/components/parameters/if_fence" }
        - { $ref: "#/components/parameters/if_match" }
        - { $ref: "#/components/parameters/if_none_match" }
      responses:
        "200": { description: The sum., headers: *answer, content: { text/plain: { schema: { type: string, pattern: "^-?[0-9]+([.][0-9]+)?([eE][-+]?[0-9]+)?$" }, example: "7" } } }
        "409": { $ref: "#/components/responses/Problem" }
        "422": { $ref: "#/components/responses/Problem" }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/kv/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: list_keys
      tags: [scans]
      summary: Scan keys, optionally with their values
      description: A prefix that includes the bucket's placement delimiter queries one partition, and so does a range within one; any other scan queries the whole cluster. Documents and counters are listed with their rendered values, and a set by its name only.
      parameters:
        - { name: prefix, in: query, schema: { type: string } }
        - { name: start, in: query, schema: { type: string }, description: The inclusive lower bound. }
        - { name: end, in: query, schema: { type: string }, description: The exclusive upper bound. }
        - { name: limit, in: query, schema: { type: integer, minimum: 0 } }
        - { name: cursor, in: query, schema: { type: string }, description: The cursor from the previous page. }
        - { name: values, in: query, schema: { type: boolean } }
        - { name: snapshot, in: query, schema: { type: boolean }, description: "Strong buckets: all pages show one moment, and items include meta and lease. A snapshot that is lost, or idle for 60 s, gives 410." }
        - { name: Prefer, in: header, schema: { type: string }, description: "durable-snapshot makes a snapshot outlast elections, as that of a backup does." }
        - { name: reverse, in: query, schema: { type: boolean }, description: Descending key order. }
        - { name: siblings, in: query, schema: { type: boolean }, description: "Only keys that have several values. A page can be short or empty and not be the last. Not for strong buckets." }
        - { name: order, in: query, schema: { enum: [key, token] } }
        - { name: partial, in: query, schema: { type: boolean }, description: "If fewer than r replicas respond and have caught up, use the available replicas and hints, and mark the response as partial." }
        - { $ref: "#/components/parameters/r" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/scope" }
        - { $ref: "#/components/parameters/timeout" }
      responses:
        "200":
          description: A page of keys. With application/x-ndjson, one item per line to the end of the range. If a limit ends the stream earlier, the last line has "more" and the cursor. If a later page fails, the last line has "problem" (code, detail, retryable, cursor), and the body is cut off.
          headers: { Ouro-Type: *type, Ouro-Missed: *missed }
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Listing" }
              example: { items: [{ key: ann, etag: 9f2c41d07be35a68, size: 5, content_type: text/plain, last_modified: "2026-01-05T10:00:02.000Z" }], more: false, scan: cluster, order: key }
            application/x-ndjson: { schema: { type: string } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_range
      tags: [scans]
      summary: Delete the keys of a prefix or a range
      description: Deletes one page; repeat it with the cursor while more is true. It is not atomic, and is safe to repeat. It needs list and delete on the whole range. 400 bad_parameter if prefix, start and end are all empty; 409 wrong_type in a bucket of tables.
      parameters:
        - { name: prefix, in: query, schema: { type: string }, example: ann/ }
        - { name: start, in: query, schema: { type: string }, description: The inclusive lower bound. }
        - { name: end, in: query, schema: { type: string }, description: The exclusive upper bound. }
        - { name: limit, in: query, schema: { type: integer, minimum: 0 }, description: "Keys in this page: 1000 by default, at most 10,000." }
        - { name: cursor, in: query, schema: { type: string }, description: The cursor from the previous page. }
        - { name: dry_run, in: query, schema: { type: boolean }, description: Count the keys without deleting them. }
        - { name: r, in: query, schema: { type: integer, minimum: 0 }, description: "Replicas that are asked for the keys. Default: the bucket's, and at least a majority." }
        - { $ref: "#/components/parameters/w" }
        - { $ref: "#/components/parameters/pw" }
        - { $ref: "#/components/parameters/durability" }
        - { $ref: "#/components/parameters/sloppy" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/scope" }
        - { $ref: "#/components/parameters/timeout" }
      responses:
        "200":
          description: The page is deleted. One that a failure ended after some deletes has more, and names the failure in Ouro-Warning.
          headers: { Ouro-Missed: *missed, Ouro-May-Return: { schema: { enum: ["true"] }, description: As may_return. } }
          content:
            application/json:
              schema:
                type: object
                required: [deleted, more]
                properties:
                  deleted: { type: integer, format: int64, description: "The keys that this request deleted, or with dry_run would delete." }
                  more: { type: boolean }
                  cursor: { type: string, description: Present if more is true. }
                  dry_run: { type: boolean, description: Present if nothing was deleted because of dry_run. }
                  may_return: { type: boolean, description: "Present if a key of the range can come back, as with Ouro-May-Return." }
                  missed: { type: array, items: { type: string }, description: "Nodes that could not be consulted, and may hold the only copies of keys that were therefore not deleted." }
              example: { deleted: 300, more: false }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    post:
      operationId: create_value
      tags: [values]
      summary: Write a value under a generated key
      description: The key is a version 7 UUID or, with an Idempotency-Key, a version 8 UUID derived from it. Counter and set buckets give 409 wrong_type.
      parameters:
        - { $ref: "#/components/parameters/w" }
        - { $ref: "#/components/parameters/pw" }
        - { $ref: "#/components/parameters/durability" }
        - { $ref: "#/components/parameters/sloppy" }
        - { $ref: "#/components/parameters/only_missing" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/scope" }
        - { $ref: "#/components/parameters/timeout" }
        - { $ref: "#/components/parameters/idempotency" }
        - { $ref: "#/components/parameters/retry" }
        - { name: Ouro-TTL, in: header, schema: { type: string, pattern: "^([0-9]{1,10}|keep)$" } }
        - { name: "Ouro-Meta-*", in: header, schema: { type: string }, description: "User metadata, stored and returned with the value. Values are UTF-8; non-ASCII bytes of names are percent-encoded." }
        - { name: X-Forwarded-Prefix, in: header, schema: { type: string }, description: The path prefix of a proxy; it is prepended to Location. }
      requestBody: { required: true, content: *bytes }
      responses:
        "201":
          description: Written.
          headers: { Location: { required: true, schema: { type: string, pattern: "/v1/kv/" }, example: /v1/kv/users/0192f3a4-7c1e-7b52-9d04-5e6f7a8b9c0d, description: "An absolute path; for HTTP/1.0 without X-Forwarded-Prefix, a relative reference." } }
          content: *bytes
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/indexes:
    get:
      operationId: get_all_indexes
      tags: [indexes]
      summary: List the indexes of all buckets
      responses:
        "200":
          description: The indexes, by bucket and name.
          content:
            application/json:
              schema: { type: object, required: [indexes], properties: { indexes: { type: array, items: { $ref: "#/components/schemas/SecondaryIndex" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/tables/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: get_tables
      tags: [buckets]
      summary: List the DynamoDB tables of a bucket
      description: The tables on which the user has any grant, or all with the verb monitor. 409 wrong_type unless the bucket has type=dynamodb.
      responses:
        "200":
          description: The tables, by name.
          content:
            application/json:
              schema: { type: object, required: [tables], properties: { tables: { type: array, items: { $ref: "#/components/schemas/DynamoTable" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/triggers/{bucket}/{key}:
    parameters:
      - { $ref: "#/components/parameters/bucket" }
      - { name: key, in: path, required: true, schema: { type: string }, description: "The key of the trigger's checkpoint: BUCKET/TABLE/NAME.", example: dynamodb/orders/log }
    put:
      operationId: put_trigger_report
      tags: [buckets]
      summary: Record the lag of a trigger
      description: >-
        Needs write on the key, and history on the table. Gives 409 for a second lag within the same second, and 422 for a
        new report if the cluster has 1,000 or the table 32. The node adds the number of stored dead letters, and
        the report is removed with its table.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                lag_seconds: { type: integer, minimum: 0, description: "The age of its oldest undelivered record. If absent, an earlier report is kept, and a first one has 0." }
      responses:
        "204": { description: The report is recorded. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_trigger_report
      tags: [buckets]
      summary: Clear the report of a trigger
      description: Its lag is not monitored until the next report. Needs delete on the key.
      responses:
        "204": { description: No report is recorded. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/indexes/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: get_indexes
      tags: [indexes]
      summary: List the indexes of a bucket
      responses:
        "200":
          description: The indexes, by name.
          content:
            application/json:
              schema: { type: object, required: [indexes], properties: { indexes: { type: array, items: { $ref: "#/components/schemas/SecondaryIndex" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/indexes/{bucket}/{name}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { $ref: "#/components/parameters/index" }]
    get:
      operationId: get_index_status
      tags: [indexes]
      summary: Get the definition of an index and the progress of its build
      responses:
        "200": &index
          description: The index.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/SecondaryIndex" }
              example: { name: recent, fields: [customer, -at], state: building, percent: 40, waiting_for: [n2, n3] }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    put:
      operationId: put_index
      tags: [indexes]
      summary: Declare an index
      description: Configures the bucket if necessary. The nodes build the index in the background. Returns 200 if the same index exists, and 409 exists if it has another definition.
      requestBody: &index_definition
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/IndexDefinition" }
            example: { fields: [customer, -at] }
      responses:
        "200": *index
        "201": *index
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_index
      tags: [indexes]
      summary: Drop an index
      responses:
        "204": { description: The index is dropped. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/query/{bucket}/{name}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { $ref: "#/components/parameters/index" }]
    post:
      operationId: run_query
      tags: [indexes]
      summary: Find keys through an index
      description: Lists the matches in the order of the index, and then by key. Needs the verbs list and read on the prefix, or on the whole bucket.
      parameters: &query_parameters
        - { name: snapshot, in: query, schema: { type: boolean }, description: "Strong buckets: all pages show one moment. The default for counts and totals." }
        - { $ref: "#/components/parameters/r" }
        - { $ref: "#/components/parameters/consistency" }
        - { $ref: "#/components/parameters/scope" }
        - { $ref: "#/components/parameters/timeout" }
      requestBody: &query
        required: false
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Query" }
            example: { where: { customer: ann, at: { gte: "2026" } }, limit: 20, fields: [total] }
      responses:
        "200": &matches
          description: A page of matches, or their count. With application/x-ndjson, one match per line, as in a scan.
          headers: { Ouro-Missed: *missed }
          content:
            application/json:
              schema: { $ref: "#/components/schemas/QueryPage" }
              example: { items: [{ key: o17, etag: 9f2c41d07be35a68, document: { total: 9.5 } }], more: false, examined: 1 }
            application/x-ndjson: { schema: { type: string } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/query/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    post:
      operationId: run_query_by_scan
      tags: [indexes]
      summary: Find keys without an index
      description: Reads every key with the prefix, in key order, and tests its newest value. Also works on strong buckets.
      parameters: *query_parameters
      requestBody: *query
      responses:
        "200": *matches
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/batch:
    post:
      operationId: batch
      tags: [scans]
      summary: Execute many operations, each with its own result
      description: >-
        A batch is not atomic. Once the results total 16 MiB, the remaining gets are not executed and return status 503 with
        code batch_full. Request those keys again. Operations on the same key run in request order.
        A field of an operation or a transaction beside ops is rejected with 400 bad_body, unless it would change nothing.
        So is a set atomic, transaction, transactional or all_or_nothing beside several operations that include a write, and a set
        dry_run, validate_only or simulate beside any write, ignoring case, _ and -.
      parameters:
        - { name: Idempotency-Key, in: header, schema: { type: string }, description: Makes every write of the batch safe to retry unless it has its own idempotency_key. }
        - { $ref: "#/components/parameters/retry" }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Batch" }
            example: { ops: [{ op: put, bucket: users, key: bob, value: hello }, { op: get, bucket: users, key: bob }] }
      responses:
        "200":
          description: One result per operation in request order.
          headers: { Ouro-Time: *time }
          content:
            application/json:
              schema: { $ref: "#/components/schemas/BatchResults" }
              example: { results: [{ status: 201, etag: 41b7e0c95d2f8a13, context: AQEDc2VlbgI }, { status: 200, etag: 41b7e0c95d2f8a13, context: AQEDc2VlbgI, value: hello }] }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/watch/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: watch
      tags: [scans]
      summary: Watch the changes of a bucket that has the watch property
      description: |
        The events are put, delete, cursor, resync, end and error, and with marks=1 listed and resolved. The data of put, delete and the marks is a WatchEvent. Each change is
        delivered at least once, in order per key. A cursor works on any node; one that is too old is rejected with 410.
        A strong bucket delivers every change exactly once, without a context, in order per shard.
        Events of a typed bucket have no context, and a set has one event per member.
        If the node cannot learn of changes for 8 seconds, a long poll gets 503 quorum_not_met, and a stream ends with a cursor and an error event
        whose data is that problem; resume on another node. Past the node's limit on watches and long polls, the response is 503 overloaded.
        An idle stream sends a cursor event every 15 seconds. An EventSource (Accept: text/event-stream with Cache-Control: no-cache) gets
        200 and an error event instead of 429 or 5xx, and a resync event instead of 410.
      parameters:
        - { name: prefix, in: query, schema: { type: string } }
        - { name: since, in: query, schema: { type: string }, description: "now, 0 (all existing keys first) or a cursor. In a strong bucket also an RFC 3339 time with a UTC offset, which needs the verb history." }
        - { name: feed, in: query, schema: { enum: [sse, longpoll] }, example: longpoll }
        - { name: timeout, in: query, schema: { type: integer, minimum: 0 }, example: 500, description: "Milliseconds that a long poll waits, up to 600000; default 55000." }
        - { name: values, in: query, schema: { type: boolean }, description: "Put events carry value and content_type, or values if the key has siblings. Needs the verb read as well. A strong bucket keeps the value of each event for the bucket's history, or up to history_mib per shard; an older cursor gives 410." }
        - { name: old, in: query, schema: { type: boolean }, description: "Events carry what they replaced. Needs a strong bucket with old_values, and the verbs read and history." }
        - { name: marks, in: query, schema: { type: boolean }, description: "Adds the event listed, which ends the first copy, and in a strong bucket resolved, up to whose time all changes were delivered." }
        - { name: Last-Event-ID, in: header, schema: { type: string } }
      responses:
        "200":
          description: An event stream, or a single response with feed=longpoll.
          content:
            text/event-stream: { schema: { type: string }, example: "event: put\ndata: {\"key\":\"ann\",\"etag\":\"9f2c41d07be35a68\",\"context\":\"AQEDc2VlbgI\"}\n\n" }
            application/json:
              schema:
                type: object
                required: [events, resync, cursor]
                properties:
                  events:
                    type: array
                    items: { $ref: "#/components/schemas/WatchEvent" }
                  resync: { type: boolean, description: "Some changes are no longer known; scan the bucket." }
                  ended: { type: string, description: Why no more events follow. }
                  cursor: { type: string, description: The since of the next request. }
              example: { events: [{ event: put, key: ann, etag: 9f2c41d07be35a68, context: AQEDc2VlbgI }], resync: false, cursor: AgABbm93 }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/history/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: get_bucket_history
      tags: [scans]
      summary: Show how many of a bucket's changes are retained
      description: For an eventual bucket, the figures are those of the responding node.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      responses:
        "200":
          description: The extent of the change log.
          content:
            application/json:
              schema:
                type: object
                required: [bucket, history, history_mib, bytes, short]
                properties:
                  bucket: { type: string }
                  history: { type: integer, description: "Seconds; 0 if unset." }
                  history_mib: { type: integer, description: "The limit in effect, rounded up. A lack of disk space lowers it." }
                  <<: &log_extent
                    oldest: { $ref: "#/components/schemas/Time" }
                    bytes: { type: integer, format: int64 }
                    short: { type: boolean, description: Changes were dropped before their time. }
                  shards:
                    type: array
                    items:
                      type: object
                      required: [shard, first, last, bytes, short]
                      properties:
                        shard: { type: integer }
                        parent: { type: integer, description: The shard that it split from. }
                        first: { type: integer, format: int64, description: "The oldest retained position; last + 1 if there is none." }
                        last: { type: integer, format: int64 }
                        <<: *log_extent
              example: { bucket: orders, history: 86400, history_mib: 8192, oldest: "2027-01-05T14:00:00.000000Z", bytes: 4096, short: false }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/update/{bucket}/{name}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { $ref: "#/components/parameters/index" }]
    post:
      operationId: run_update
      tags: [indexes]
      summary: Patch or delete the first keys that match a query
      description: |
        For strong buckets. Each key is changed atomically, and only if it still matches. An error response means that nothing was changed.
        Keys that a concurrent update is about to change are tried last.
        Takes no Idempotency-Key, because a retry could pick other keys. Needs the verbs of the query, and write or delete on the same keys.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/QueryUpdate" }
            example: { where: { state: new }, patch: { state: running, claim: w7-1 } }
      responses:
        "200":
          description: The keys that were changed, if any.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/QueryUpdateResult" }
              example: { items: [{ key: job/1, etag: "0000100000000007", document: { claim: w7-1, state: running } }], unknown: [], more: true }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/txn/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    post:
      operationId: run_txn
      tags: [strong]
      summary: Run a compare/then/else transaction
      description: |
        A fence, lease, number or size error fails the whole request, and nothing is applied.
        A compare, a get and a delete can have a range in place of a key: any of prefix, start and end. An empty prefix is the entire bucket, but a delete of that needs all.
        A transaction has at most 16 ranges, with 4096 keys and 512 KiB of key bytes in all of them (413 txn_too_large).
        On a range, a compare needs the verb list, a get needs list and, unless it has keys_only, read, and a delete needs delete.
      parameters: [{ $ref: "#/components/parameters/timeout" }, { $ref: "#/components/parameters/idempotency" }]
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Txn" }
            example: { compare: [{ key: a, op: ">=", number: 5 }], then: [{ op: add, key: a, by: -5 }, { op: put, key: b, value: x }], else: [{ op: get, key: a }] }
      responses:
        "200":
          description: One branch ran.
          headers:
            Ouro-May-Return: { schema: { enum: ["true"] }, description: A value from before the bucket was configured can still appear under a key that the branch deleted. }
          content:
            application/json:
              schema: { $ref: "#/components/schemas/TxnResult" }
              example: { succeeded: true, compared: [true], results: [{ status: 200, etag: "0000100000000007", value: "2" }, { status: 201, etag: "0000100000000004" }] }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/leases/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    post:
      operationId: grant_lease
      tags: [strong]
      summary: Grant a lease
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody: { required: true, content: { application/json: { schema: { type: object, required: [ttl], properties: { ttl: { type: integer, minimum: 1, maximum: 86400 } } }, example: { ttl: 10 } } } }
      responses:
        "201":
          description: Granted.
          headers: { Location: { required: true, schema: { type: string } } }
          content: &lease { application/json: { schema: { $ref: "#/components/schemas/Lease" }, example: { lease: "0000100000000001", ttl: 10 } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/leases/{bucket}/{key}:
    parameters:
      - { $ref: "#/components/parameters/bucket" }
      - { name: key, in: path, required: true, schema: { type: string }, description: The lease ID., example: "0000100000000001" }
    put:
      operationId: renew_lease
      tags: [strong]
      summary: Renew a lease
      description: Renewals do not count toward the rate limit.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      responses:
        "200": { description: The TTL starts again., content: *lease }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    get:
      operationId: get_lease
      tags: [strong]
      summary: Get the remaining time and the locks of a lease
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      responses:
        "200": { description: The lease., content: { application/json: { schema: { $ref: "#/components/schemas/Lease" }, example: { lease: "0000100000000001", ttl: 10, remaining_ms: 8250, locks: [job] } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: revoke_lease
      tags: [strong]
      summary: Revoke a lease
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      responses:
        "204": { description: Its locks are released and its keys are deleted. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/locks/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: list_locks
      tags: [strong]
      summary: List the held locks that the user may use, by name
      parameters:
        - { name: after, in: query, schema: { type: string }, description: The last name of the previous page. }
        - { name: limit, in: query, schema: { type: integer, minimum: 0 }, description: "Up to 1000, which is the default." }
        - { $ref: "#/components/parameters/timeout" }
      responses:
        "200":
          description: A page of locks.
          content:
            application/json:
              schema: { type: object, required: [locks, more], properties: { locks: { type: array, items: { $ref: "#/components/schemas/Lock" } }, more: { type: boolean } } }
              example: { locks: [{ name: job, lease: "0000100000000001", token: "0000100000000002", waiters: 0 }], more: false }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/locks/{bucket}/{key}:
    parameters:
      - { $ref: "#/components/parameters/bucket" }
      - { name: key, in: path, required: true, schema: { type: string, pattern: "^[A-Za-z0-9._/:-]{0,255}$" }, description: "The name of the lock: the rest of the path, including slashes. It is empty if, and only if, the query has the parameter key.", example: job }
      - { $ref: "#/components/parameters/query_key" }
    post:
      operationId: acquire_lock
      tags: [strong]
      summary: Acquire a lock, or wait in its queue
      description: With wait 0, a newcomer to a held lock gets 409 lock_held and is not queued. Repeating the request with the same lease keeps the token and the place.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, required: [lease], properties: { lease: { type: string }, wait: { type: integer, minimum: 0, maximum: 60, description: Seconds in addition to the timeout. } } }
            example: { lease: "0000100000000001", wait: 5 }
      responses:
        "200": { description: The lease holds the lock., content: { application/json: { schema: { $ref: "#/components/schemas/Lock" }, example: { lease: "0000100000000001", token: "0000100000000002" } } } }
        "202": { description: The lease is still queued., content: { application/json: { schema: { $ref: "#/components/schemas/Lock" }, example: { lease: "0000100000000001", token: "0000100000000002", position: 1 } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    get:
      operationId: get_lock
      tags: [strong]
      summary: Get the holder of a lock; 404 if it is free
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      responses:
        "200": { description: The holder., content: { application/json: { schema: { $ref: "#/components/schemas/Lock" }, example: { lease: "0000100000000001", token: "0000100000000002", waiters: 0 } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: release_lock
      tags: [strong]
      summary: Release a lock, or leave its queue
      description: Returns 412 fenced if the token neither holds the lock nor waits for it.
      parameters:
        - { name: token, in: query, required: true, schema: { type: string }, example: "0000100000000002" }
        - { $ref: "#/components/parameters/timeout" }
      responses:
        "204": { description: Released or dequeued. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/shards/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: get_shards
      tags: [strong]
      summary: Get the state, leader and replicas of each shard
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      responses:
        "200":
          description: The shards. Unknown values are null.
          content:
            application/json:
              schema:
                type: object
                required: [shards]
                properties:
                  shards: { type: array, items: { $ref: "#/components/schemas/Shard" } }
                  growth:
                    type: object
                    description: Present while the bucket grows.
                    required: [to, percent, waiting_for]
                    properties:
                      to: { $ref: "#/components/schemas/Count", description: The number of shards after the last doubling that is due. }
                      percent: { type: integer, minimum: 0, maximum: 100, description: An estimate for the running doubling. }
                      waiting_for: { type: [string, "null"], description: "What delays a shard, in words." }
              example: { shards: [{ shard: 0, state: ok, leader: n1, term: 2, voters: [n1, n2, n3], learners: [], bytes: 0, prepared: 0 }] }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/shards/{bucket}/recover:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    post:
      operationId: recover_shards
      tags: [strong]
      summary: Restart the shards that have lost a majority for good
      description: Acknowledged writes may be lost, and all leases of the bucket end. Returns 422 while a majority could return.
      parameters: [{ $ref: "#/components/parameters/timeout" }]
      requestBody: { required: true, content: { application/json: { schema: { type: object, required: [accept_data_loss], properties: { accept_data_loss: { type: boolean, description: Must be true. } } }, example: { accept_data_loss: true } } } }
      responses:
        "200": { description: The recovered shards., content: { application/json: { schema: { type: object, required: [recovered], properties: { recovered: { type: array, items: { type: integer, format: int64 } } } }, example: { recovered: [0] } } } }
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
        n and placement are fixed when the cluster is created. New regions move every bucket that follows the defaults, in one topology change, and
        new quorums take effect as for a bucket with keys; see the change field of the defaults. Omitted properties are unchanged.
      parameters:
        - &plan_or_warnings { name: dry_run, in: query, schema: { enum: ["0", "1", "false", "true", warnings] }, description: "Change nothing, and return the plan, or only the warnings. Otherwise each warning is an Ouro-Warning header." }
      requestBody: { required: true, content: { application/json: { schema: { type: object, required: [defaults], properties: { defaults: { $ref: "#/components/schemas/PropertiesWanted" } } } } } }
      responses:
        "200": { description: "The properties, or the result of a dry run.", content: { application/json: { schema: { anyOf: [{ $ref: "#/components/schemas/Buckets" }, { $ref: "#/components/schemas/BucketPlan" }, { $ref: "#/components/schemas/Warnings" }] } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/buckets/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: get_bucket
      tags: [buckets]
      summary: Get the effective properties of a bucket
      responses:
        "200":
          description: Its properties.
          headers: &accept_patch
            Accept-Patch: { schema: { type: string }, description: The media type that PATCH takes. }
          content: { application/json: { schema: { $ref: "#/components/schemas/Bucket" } } }
        4XX: { $ref: "#/components/responses/Problem" }
    put:
      operationId: put_bucket
      tags: [buckets]
      summary: Configure a bucket
      description: >-
        Omitted properties take the default values, with an Ouro-Warning if that lifts quota, value_max or siblings_max. shards, shard_mib,
        history, history_mib, old_values and aws_settings are kept instead: shards cannot be merged, and a reset would discard history.
        If the bucket has keys, a new n, or quorums that could miss an acknowledged write, take
        effect arc by arc after the replicas have caught up; see the change field of the response. Only one change runs at a time (409).
        placement and type can change only while the bucket is empty. Invalid combinations return 422. While a node is unreachable, a configured
        bucket that appears empty cannot change n or placement (409, naming the node), because that node may hold keys.
        A bucket becomes strong only while it has no keys (409); afterwards only n, quota, ttl and value_max can change, and watch can be turned on.
      parameters:
        - *plan_or_warnings
      requestBody: { required: false, content: { application/json: { schema: { $ref: "#/components/schemas/PropertiesWanted" } } } }
      responses: &bucket_edited
        "200": { description: "Its properties, or the plan of a dry run.", content: { application/json: { schema: { anyOf: [{ $ref: "#/components/schemas/Bucket" }, { $ref: "#/components/schemas/BucketPlan" }, { $ref: "#/components/schemas/Warnings" }] } } } }
        "201": &bucket { description: Its properties., content: { application/json: { schema: { $ref: "#/components/schemas/Bucket" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    patch:
      operationId: patch_bucket
      tags: [buckets]
      summary: Change some properties of a bucket
      description: >-
        Like PUT, but omitted properties are kept, also if other requests change them concurrently. Null resets a property other than shards
        and shard_mib to its default.
      parameters:
        - *plan_or_warnings
      requestBody: &property_patch
        required: true
        description: A JSON merge patch with any of the properties that PUT takes.
        content:
          application/merge-patch+json: { schema: { type: object } }
          application/json: { schema: { type: object } }
      responses: *bucket_edited
    delete:
      operationId: delete_bucket
      tags: [buckets]
      summary: Drop or truncate a bucket
      description: >-
        Deleted keys do not reappear, even from nodes that were down. Returns 404 if the bucket is not configured and has no keys.
        Returns 422 if it has a DynamoDB table with deletion protection. Needs the verbs bucket_admin and delete on the whole bucket.
        The writes of a followed bucket first wait for up to four seconds, until the backup follower has saved it. If it has not, the response is 409.
      parameters:
        - { name: keep, in: query, schema: { enum: [properties] }, description: "Truncate: delete all keys and keep the properties. Also works for a bucket that was never configured." }
        - { name: ignore_unreachable, in: query, schema: { type: boolean }, description: "Delete even if the nodes that do not answer could serve a quorum of the bucket. Otherwise that gives 409." }
        - { name: discard_unsaved, in: query, schema: { type: boolean }, description: "Delete even if the backup follower has not confirmed the last writes. An Ouro-Warning header then says so." }
        - &only_warnings { name: dry_run, in: query, schema: { enum: [warnings] }, description: "Change nothing, and return what is at risk. Otherwise each warning is an Ouro-Warning header." }
      responses:
        "200": { description: The result of a dry run., content: { application/json: { schema: { $ref: "#/components/schemas/Warnings" } } } }
        "204": { description: The keys are deleted. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/backup:
    get:
      operationId: get_backup_info
      tags: [backup]
      summary: Identify the cluster for a backup or a restore
      responses:
        "200":
          description: The cluster.
          content:
            application/json:
              schema:
                type: object
                required: [cluster, founding, time_us, time_state, era, nodes, nodes_down, feature_level, unreachable]
                properties:
                  cluster: { type: string, description: Its id in hexadecimal. }
                  founding: { type: string, description: "Its founding id in hexadecimal, which differs after the cluster is rebuilt. All zeros if it has none yet." }
                  time_us: { type: integer, format: int64, description: Microseconds since 1970. }
                  time_state: { enum: [steady, unconfirmed, stepped], description: "unconfirmed: not yet observed for two minutes. stepped: it has jumped, and records can be neither read nor restored." }
                  era: { type: integer, description: The highest era that a strong bucket was given. }
                  nodes: { type: integer, description: "The number of nodes that own data; with regions, in the first region." }
                  nodes_down: { type: integer, description: How many of them this node cannot reach. }
                  feature_level: { type: integer }
                  unreachable: { type: array, items: { type: string }, description: Members that this node cannot reach and that are not declared lost. }
                  epoch: { type: integer, format: int64, description: Of the cluster metadata. }
                  restores:
                    type: array
                    description: The restores that hold locks. Absent if there are none.
                    items:
                      type: object
                      required: [id, buckets]
                      properties:
                        id: { type: string }
                        buckets: { type: array, items: { type: string }, description: In which it has locked keys. }
                  last_restore:
                    type: object
                    description: The last restore that locked keys, and when. Absent if none ever has.
                    required: [id, epoch, time_us]
                    properties:
                      id: { type: string }
                      epoch: { type: integer, format: int64 }
                      time_us: { type: integer, format: int64 }
                  defaults:
                    type: object
                    description: Present if the defaults have regions, which apply to eventual buckets with this n and no regions.
                    properties: { n: { type: integer }, regions: { type: string } }
                  regions:
                    type: array
                    description: The first region, then the others. Absent in a cluster without named regions.
                    items:
                      type: object
                      required: [name, nodes, nodes_down]
                      properties:
                        name: { type: string }
                        nodes: { type: integer, description: The number of its nodes that own data. }
                        nodes_down: { type: integer, description: How many of them this node cannot reach. }
                  history_buckets: { type: array, items: { type: string }, description: "The buckets that set history, in name order; absent if there are none." }
                  losses:
                    type: array
                    description: The commands in the cluster's history that accepted a loss of data, oldest first. Absent if there are none.
                    items:
                      type: object
                      required: [time_us]
                      properties:
                        time_us: { type: integer, format: int64 }
                        bucket: { type: string, description: The strong bucket that was recovered by force. Absent if nodes were declared lost. }
                  awaits_follower: { type: boolean, description: "Writes are stopped until the follower has saved them, so it should save and report at once; absent otherwise." }
                  follower:
                    type: object
                    description: The last report of ouro backup follow; absent if there is none. GET /v1/overview has it too.
                    required: [destination, reported, lag_seconds, buckets]
                    properties:
                      destination: { type: string }
                      reported: { type: string, description: RFC 3339. }
                      lag_seconds: { type: integer, description: "Of the slowest bucket. It includes the age of the report, which is sent once a minute." }
                      buckets:
                        type: array
                        items:
                          type: object
                          required: [name, lag_seconds]
                          properties:
                            name: { type: string }
                            earliest: { type: string, description: "The start of its newest restorable interval, in RFC 3339; absent until it has a base backup." }
                            latest: { type: string, description: The end of that interval. }
                            latest_us: { type: integer, format: int64, description: The same in microseconds since 1970. }
                            generation: { type: integer, format: int64 }
                            lag_seconds: { type: integer }
                  last_backup:
                    type: object
                    description: The last successful backup; absent if none is recorded. GET /v1/overview has it too.
                    required: [id, destination, started, finished, age_seconds, keys, bytes]
                    properties:
                      id: { type: string }
                      destination: { type: string }
                      started: { type: string, description: RFC 3339. }
                      finished: { type: string, description: RFC 3339. }
                      age_seconds: { type: integer, description: Since it finished. }
                      keys: { type: integer, format: int64 }
                      bytes: { type: integer, format: int64 }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/check:
    post:
      operationId: check_restore
      tags: [backup]
      summary: Check that empty buckets could be configured
      description: Changes nothing. Tries the buckets in order, against the cluster's limits and the nodes that are reachable. The body has at most 16 MiB.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                buckets:
                  type: array
                  maxItems: 10000
                  items:
                    type: object
                    additionalProperties: false
                    required: [name, properties]
                    properties:
                      name: { type: string }
                      drop: { type: boolean, description: The bucket is dropped first. }
                      properties: { $ref: "#/components/schemas/PropertiesWanted" }
      responses:
        "200":
          description: The result.
          content:
            application/json:
              schema:
                type: object
                required: [possible]
                properties:
                  possible: { type: boolean }
                  bucket: { type: string, description: The first that would fail. Absent if the metadata has no leader. }
                  reason: { type: string }
                  temporary: { type: boolean, description: The reason lies in the cluster's state and not in the properties. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/era:
    post:
      operationId: post_backup_era
      tags: [backup]
      summary: Raise the era of future strong buckets
      description: The ETags and fencing tokens of a strong bucket that is created afterwards exceed all those of eras up to this one.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [above]
              properties:
                above: { type: integer, format: int64, minimum: 0, maximum: 1048574 }
      responses:
        "204": { description: The cluster's era is at least this one. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/last:
    put:
      operationId: put_last_backup
      tags: [backup]
      summary: Record a successful backup of all buckets
      description: Replaces the previous record. Do not record a backup of only some buckets, which would hide that full backups have stopped.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [id, destination, started_us, finished_us, keys, bytes]
              properties:
                id: { type: string, description: "1 to 128 bytes, without control characters." }
                destination: { type: string, description: "1 to 512 bytes, without control characters or credentials." }
                started_us: { type: integer, format: int64, minimum: 0, description: "By the cluster's clock, which is time_us of GET /v1/backup. A time in the future is recorded as the present." }
                finished_us: { type: integer, format: int64, minimum: 0, description: "Likewise, and not before started_us." }
                keys: { type: integer, format: int64, minimum: 0 }
                bytes: { type: integer, format: int64, minimum: 0 }
      responses:
        "204": { description: The backup is recorded. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_last_backup
      tags: [backup]
      summary: Clear the record of the last backup
      description: Its age is not monitored until another backup is recorded. No backup is deleted.
      responses:
        "204": { description: No backup is recorded. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/last/follower:
    put:
      operationId: put_follower_report
      tags: [backup]
      summary: Record the progress of a continuous backup
      description: Replaces the previous report.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [destination, buckets]
              properties:
                destination: { type: string, description: "1 to 512 bytes, without control characters or credentials." }
                buckets:
                  type: array
                  maxItems: 1000
                  items:
                    type: object
                    required: [name, generation, earliest_us, latest_us]
                    properties:
                      name: { type: string }
                      generation: { type: integer, format: int64, minimum: 0 }
                      earliest_us: { type: integer, format: int64, minimum: 0, description: "The start of its newest restorable interval. 0: it has been waiting for a base backup since latest_us." }
                      latest_us: { type: integer, format: int64, minimum: 0, description: "The end of that interval. A time in the future is recorded as the present." }
      responses:
        "204": { description: The report is recorded. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_follower_report
      tags: [backup]
      summary: Clear the report of the continuous backup
      description: Its lag is not monitored until the next report.
      responses:
        "204": { description: No report is recorded. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/changes/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: get_backup_changes
      tags: [backup]
      summary: Read a page of a bucket's changes
      description: >-
        Returns when it has caught up, at about 4 MiB, or after three seconds. Fails with 410 if the bucket does not set history, or if
        changes after the cursor are no longer kept.
      parameters:
        - { name: since, in: query, schema: { type: string, default: now }, description: "now, or the cursor of the previous page. For a strong bucket also @ and the first stamp, in microseconds since 1970." }
        - { name: generation, in: query, schema: { type: integer, format: int64 }, description: "Fail with 410 if the bucket was dropped or truncated since it had this generation." }
      responses:
        "200": { description: "A change page, as described in docs/formats/backups.md#the-log.", content: *binary }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/restores/{id}:
    parameters: [{ name: id, in: path, required: true, schema: { type: string }, example: 5f3a9c01d27be461, description: "A random 64-bit number other than 0, in hexadecimal." }]
    put:
      operationId: put_restore
      tags: [backup]
      summary: Lock keys for a restore
      description: >-
        Until the restore is deleted, other requests for these keys give 503 restoring. Adds to the locks that the restore has, and takes over
        those of other restores that cover no other keys. A bucket has at most 64 locks.
        Returns 422 if the keys belong to a DynamoDB table that has deletion protection and is not locked already.
        Returns a retryable 409 busy, with the keys locked, until the reachable holders of the buckets have confirmed the lock.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [buckets]
              properties:
                buckets: { type: array, minItems: 1, maxItems: 1000, items: { type: object, required: [name], properties: { name: { type: string } } } }
                prefix_base64: { type: string, description: "Only the stored keys with this prefix. Absent or empty: the whole buckets." }
      responses:
        "204": { description: The keys are locked. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_restore
      tags: [backup]
      summary: Unlock the keys of a restore
      responses:
        "204": { description: The restore has no locks. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/conversions/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    post:
      operationId: post_conversion_step
      tags: [backup]
      summary: Take a step of a bucket's conversion
      description: >-
        For ouro bucket convert, which copies and verifies the keys between the steps; see docs/using/buckets.md. A step can be repeated.
        Returns 409 restore_conflict if another run has taken over, and 422 for a step out of turn.
      parameters:
        - { name: step, in: query, required: true, schema: { enum: [plan, begin, stage, drain, remember, replace, revert, finish, cancel] }, description: "plan changes nothing. replace and revert empty the bucket." }
        - { name: lock, in: query, required: true, schema: { type: string }, description: "Identifies the run, like the id of a restore." }
        - { name: part, in: query, schema: { type: integer, minimum: 0 }, description: "For remember: less than the parts that drain has returned." }
        - { name: cursor, in: query, schema: { type: string }, description: "For remember: from the previous response for this part." }
      requestBody:
        description: "For plan and begin: the properties to change, as in a PATCH of the bucket. Absent: those of the running conversion."
        content: { application/json: { schema: { type: object, additionalProperties: true } } }
      responses:
        "200":
          description: The state after the step. In the phase none it has only the required fields.
          content:
            application/json:
              schema:
                type: object
                required: [phase, bucket]
                properties:
                  phase: { enum: [none, planned, locked, replaced] }
                  bucket: &converted_copy
                    type: object
                    required: [name, configured, strong, generation]
                    properties: { name: { type: string }, configured: { type: boolean }, strong: { type: boolean }, generation: { type: integer, format: int64 } }
                  staging: *converted_copy
                  original: { type: object, additionalProperties: true, description: The properties before the conversion. }
                  target: { type: object, additionalProperties: true, description: The properties after it. }
                  indexes: { type: array, items: { type: object, additionalProperties: true }, description: The definitions to declare again. }
                  rejected_options: { type: array, items: { type: string }, description: Request options that only the original accepts. }
                  unreachable: { type: array, items: { type: string }, description: "After plan: the holders that are down." }
                  leases: { type: integer, description: "After plan and drain: how many are live." }
                  lease_examples: { type: array, items: { type: string } }
                  disks:
                    type: array
                    description: "After plan: each node's free bytes, and the share of the keys that it will store."
                    items: { type: object, properties: { node: { type: string }, free: { type: integer, format: int64 }, share: { type: number } } }
                  parts: { type: integer, description: After drain. }
                  cursor: { type: string, description: "After remember. Empty: the part is finished." }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/buckets:
    get:
      operationId: get_backup_buckets
      tags: [backup]
      summary: List the buckets that have properties, keys or hints
      parameters:
        - { name: cursor, in: query, schema: { type: string }, description: From the previous page. }
        - { name: scope, in: query, schema: { enum: [each, local], default: each }, description: "local: succeed even if the first region, which stores the buckets that are not configured, has no read quorum." }
      responses:
        "200":
          description: A page of names. A name can occur more than once.
          content:
            application/json:
              schema:
                type: object
                required: [buckets, missed]
                properties:
                  buckets: { type: array, items: { type: string } }
                  missed: { type: array, items: { type: string }, description: Nodes that did not respond. }
                  missed_regions: { type: array, items: { type: string }, description: Regions without a read quorum. Absent if there are none. }
                  cursor: { type: string, description: Absent on the last page. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/buckets/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: get_backup_bucket
      tags: [backup]
      summary: Get the properties and the generation of a bucket
      parameters:
        - { name: empty, in: query, schema: { type: boolean }, description: "Also report whether the bucket is empty, counting hints and held locks." }
      responses:
        "200":
          description: The bucket.
          content:
            application/json:
              schema:
                type: object
                required: [name, configured, generation, properties]
                properties:
                  name: { type: string }
                  configured: { type: boolean }
                  generation: { type: integer, format: int64, description: Changes when the bucket is dropped or truncated. }
                  converted_from: { type: integer, description: "The previous generation, if a conversion has produced this one." }
                  properties: { $ref: "#/components/schemas/PropertiesWanted" }
                  indexes: { type: array, items: { $ref: "#/components/schemas/IndexDefinition" } }
                  tables:
                    type: array
                    description: The DynamoDB tables that are not being deleted.
                    items:
                      type: object
                      required: [name, id, definition]
                      properties: { name: { type: string }, id: { type: string }, definition: { type: string, description: Opaque. } }
                  empty: { type: boolean }
                  absent_writers: { type: array, items: { type: string }, description: "The unreachable holders of an eventual bucket, if they could acknowledge a write among themselves." }
                  bytes: { type: integer, format: int64, description: "Strong buckets: an estimate of the size." }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    put:
      operationId: put_backup_bucket
      tags: [backup]
      summary: Configure a bucket for a restore
      description: The same as PUT /v1/buckets/{bucket}, for a user with the verb backup.
      parameters:
        - { name: replace, in: query, schema: { type: string }, description: "The id of the restore that has locked the whole bucket. Deletes all keys in the same step; omitted properties are the defaults." }
      requestBody: { required: false, content: { application/json: { schema: { $ref: "#/components/schemas/PropertiesWanted" } } } }
      responses:
        "200": *bucket
        "201": *bucket
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_backup_bucket
      tags: [backup]
      summary: Drop or truncate a bucket for a restore
      description: The same as DELETE /v1/buckets/{bucket}, for a user with the verb backup.
      parameters:
        - { name: keep, in: query, schema: { enum: [properties] } }
      responses:
        "204": { description: The keys are deleted. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/indexes/{bucket}/{name}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { $ref: "#/components/parameters/index" }]
    put:
      operationId: put_backup_index
      tags: [backup]
      summary: Declare an index for a restore
      description: The same as PUT /v1/indexes/{bucket}/{name}, for a user with the verb backup.
      requestBody: *index_definition
      responses:
        "200": *index
        "201": *index
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_backup_index
      tags: [backup]
      summary: Drop an index for a restore
      description: The same as DELETE /v1/indexes/{bucket}/{name}, for a user with the verb backup.
      responses:
        "204": { description: The index is dropped. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/tables/{bucket}/{name}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { name: name, in: path, required: true, schema: { type: string }, description: The table. }]
    put:
      operationId: put_restored_table
      tags: [backup]
      summary: Replace a DynamoDB table for a restore
      description: >-
        Deletes the table with its items, and creates an empty one. With loaded, it adds the global indexes and the TTL instead.
        Repeat the request until done is true.
      parameters:
        - { name: lock, in: query, required: true, schema: { type: string }, description: The id of the restore that has locked the table's keys. }
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [definition]
              properties:
                definition: { type: string, description: "From GET /v1/backup/buckets/{bucket}." }
                loaded: { type: boolean, description: The items are written. }
      responses:
        "200":
          description: Whether all shards have finished the step.
          content:
            application/json:
              schema: { type: object, required: [done], properties: { done: { type: boolean } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/records/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: get_backup_records
      tags: [backup]
      summary: Read a page of a token range
      description: >-
        Merges the hints of all nodes and the data of all replicas that respond, and returns each key with all its siblings. Fails with 503
        if an arc has no read quorum. A strong bucket is read whole, in key order, from one cut and without its leased keys; the read
        fails with 410 if the cut is lost. The cut survives elections and restarts.
      parameters:
        - &backup_format { name: Ouro-Backup-Format, in: header, schema: { type: integer, minimum: 0 }, description: "The highest manifest version that the caller writes. A bucket of type dynamodb needs at least 5 (422), because its table definitions are not among its records." }
        - { name: generation, in: query, schema: { type: integer, format: int64 }, description: "Fail with 410 if the bucket was dropped or truncated since it had this generation." }
        - { name: first, in: query, schema: { type: string, default: "0" }, description: The first token in hexadecimal. }
        - { name: last, in: query, schema: { type: string, default: ffffffffffffffff }, description: The last token. }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 10000 } }
        - { name: cursor, in: query, schema: { type: string }, description: From the previous page. }
        - { name: leased, in: query, schema: { type: boolean }, description: "Include the leased keys of a strong bucket, without expiry times." }
        - { name: snapshot, in: query, schema: { type: boolean, default: true }, description: "If false, each page of a strong bucket is of its current state, not of one snapshot." }
        - { name: pending, in: query, schema: { type: boolean }, description: "Only the keys with a value that a read quorum can miss, as while hints are pending. Not for strong buckets." }
        - { name: scope, in: query, schema: { enum: [each, local], default: each }, description: "each: an arc needs a read quorum in every region of the bucket. local: in one of them, and the page names the others. Ignored for a strong bucket." }
        - { name: since, in: query, schema: { type: integer, format: int64 }, description: "An epoch from GET /v1/backup. Fail with 409 restore_conflict if a restore has locked any keys after it." }
      responses:
        "200": { description: "A record page, as described in docs/formats/backups.md#record-pages.", content: *binary }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    post:
      operationId: post_backup_records
      tags: [backup]
      summary: Restore records
      description: After an error some of the keys may be written. Send the request again with repeated=1.
      parameters:
        - *backup_format
        - { name: generation, in: query, schema: { type: integer, format: int64 }, description: "Fail with 410 if the bucket was dropped or truncated since it had this generation." }
        - { name: repeated, in: query, schema: { type: boolean }, description: "Read each key first, to replace what an earlier attempt wrote." }
        - { name: append, in: query, schema: { type: boolean }, description: "Add the values as siblings, to restore a large key in parts. After an error, start again with its first part." }
        - { name: remove, in: query, schema: { type: boolean }, description: "Delete the keys of the records, and ignore their values." }
        - { name: missing, in: query, schema: { type: boolean }, description: "Write only the keys that do not exist, as only_missing does. Documents and counters give 409 wrong_type." }
        - { name: lock, in: query, schema: { type: string }, description: "The id of the restore that has locked the keys. Gives 409 restore_conflict if it no longer holds every key or, without records, any of the bucket. Without it, locked keys give 503 restoring." }
        - { name: restore, in: query, schema: { type: integer, format: int64 }, description: "A random 64-bit id, the same in all attempts of one restore. A counter is set once for each id. 0: none." }
      requestBody: { required: true, content: *binary, description: "Up to 1,000 records and 50 MiB, as described in docs/formats/backups.md#records." }
      responses:
        "200":
          description: All keys are written or have expired.
          content:
            application/json:
              schema:
                type: object
                required: [restored, expired]
                properties:
                  restored: { type: integer, format: int64 }
                  expired: { type: integer, format: int64 }
                  existing: { type: integer, format: int64, description: "With missing=1." }
                  duplicates: { type: integer, format: int64, description: "With missing=1: keys that a unique index has rejected." }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/backup/scan:
    post:
      operationId: post_backup_scan
      tags: [backup]
      summary: Read a page of a token range from several buckets
      description: >-
        Reads like `GET /v1/backup/records/{bucket}`, but passes over the range once for all listed buckets. A bucket that no longer has the
        listed generation is reported in the page. Strong buckets are rejected. Changes nothing.
      parameters:
        - { name: first, in: query, schema: { type: string, default: "0" }, description: The first token in hexadecimal. }
        - { name: last, in: query, schema: { type: string, default: ffffffffffffffff }, description: The last token. }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 10000 } }
        - { name: cursor, in: query, schema: { type: string }, description: From the previous page. }
        - { name: scope, in: query, schema: { enum: [each, local], default: each }, description: "each: an arc needs a read quorum in every region of each bucket. local: in one of them, and the page names the others." }
        - { name: since, in: query, schema: { type: integer, format: int64 }, description: "An epoch from GET /v1/backup. Fail with 409 restore_conflict if a restore has locked any keys after it." }
      requestBody: { required: true, content: *binary, description: "A bucket list of up to 65,536 names and generations, as described in docs/formats/backups.md#record-pages." }
      responses:
        "200": { description: "A record page, as described in docs/formats/backups.md#record-pages.", content: *binary }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/ring:
    get:
      operationId: get_ring
      tags: [ring]
      summary: Get the owner of each arc
      parameters: [{ $ref: "#/components/parameters/cluster" }]
      responses:
        "200":
          description: The ring.
          headers:
            Ouro-Region: { schema: { type: string }, description: The region of the node that responded. }
            Ouro-Cluster: *cluster_id
            Ouro-Routes: { schema: { enum: [allowed] }, description: Present if the caller may read routing tables. }
          content: { application/json: { schema: { $ref: "#/components/schemas/Ring" } } }
        4XX: { $ref: "#/components/responses/Problem" }
  /v1/ring/locate/{bucket}/{key}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { $ref: "#/components/parameters/key" }, { $ref: "#/components/parameters/query_key" }]
    get:
      operationId: get_place
      tags: [ring]
      summary: Locate the replicas of a key
      description: The members of a set are all stored with its key.
      responses:
        "200": { description: The key's placement., content: { application/json: { schema: { $ref: "#/components/schemas/Place" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
  /v1/ring/routes/{bucket}:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: get_routing_table
      tags: [ring]
      summary: Get the table with which a client finds the replicas of a bucket's keys
      description: |
        Needs the verb route. A key's token is XXH3-64, with `seed`, of the key up to the first `placement`.
        Its range has the index token * (number of ranges) / 2^64. Any other node forwards the request.
      responses:
        "200":
          description: The table.
          content:
            application/json:
              schema:
                type: object
                required: [epoch, seed, placement, reads, nodes, ranges]
                properties:
                  epoch: { type: integer, format: int64 }
                  seed: { type: string, pattern: "^[0-9a-f]{16}$" }
                  placement: { type: string, description: "The delimiter. If it is empty or not in the key, the whole key is hashed." }
                  reads: { enum: [any, first], description: Which replica of a range should get reads. }
                  nodes: { type: array, items: { type: string }, description: "Names; /v1/ring has their addresses and regions." }
                  ranges:
                    type: array
                    items: { type: array, items: { type: integer, format: int64 } }
                    description: A power of two of equal token ranges. Each lists its replicas as indexes into nodes; writes should go to the first in the client's region.
        4XX: { $ref: "#/components/responses/Problem" }
  /v1/ring/what-if:
    post:
      operationId: what_if
      tags: [ring]
      summary: Analyze the effect of node failures, joins or leaves
      description: A question about nodes that are down needs the permission monitor or cluster. The others need cluster.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                down: { type: array, items: { type: string } }
                join: { type: array, items: { anyOf: [{ type: string }, { type: object }] } }
                leave: { type: array, items: { type: string } }
                lost_region: { type: string, description: "Report what declaring this region lost would destroy; during a topology change, without the transfers. Excludes the other fields." }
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
      parameters: [*only_warnings]
      requestBody: { required: true, content: { application/json: { schema: { $ref: "#/components/schemas/Stage" } } } }
      responses: &applied
        "200": { description: Done., content: { application/json: { schema: { anyOf: [{ $ref: "#/components/schemas/Applied" }, { $ref: "#/components/schemas/Warnings" }] } } } }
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
      parameters: [*only_warnings]
      requestBody: { required: false, content: { application/json: { schema: { type: object, properties: { change: { type: integer } } } } } }
      responses: *applied
  /v1/cluster/takeover:
    post:
      operationId: take_over_metadata
      tags: [cluster]
      summary: Give the metadata a leader after the majority of its voters is lost
      description: >-
        The running member with the most recent log becomes the only voter. All members but `nodes` must respond (409). The same step declares
        those nodes lost. Changes nothing if there is a leader.
      requestBody: { required: true, content: { application/json: { schema: { type: object, required: [nodes, accept_data_loss], properties: { nodes: { type: array, items: { type: string } }, accept_data_loss: { type: boolean, description: Must be true. } } } } } }
      responses: *applied
  /v1/cluster/double:
    post:
      operationId: double_arcs
      tags: [cluster]
      summary: Split every arc in two; no data moves
      description: "`arcs` is the new number of arcs. With `dry_run`, the response shows the result and nothing changes."
      requestBody: { required: false, content: { application/json: { schema: { type: object, properties: { arcs: { type: integer }, dry_run: { type: boolean } } } } } }
      responses: *open
  /v1/cluster/autopilot:
    get:
      operationId: get_autopilot
      tags: [cluster]
      summary: Get the autopilot's settings, countdowns, refusals and last actions
      responses: { "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/Autopilot" } } } }, 4XX: { $ref: "#/components/responses/Problem" }, 5XX: { $ref: "#/components/responses/Problem" } }
    put:
      operationId: put_autopilot
      tags: [cluster]
      summary: Turn the autopilot on or off, or change its timers
      description: Absent fields keep their values.
      requestBody: { required: true, content: { application/json: { schema: { type: object, properties: { enabled: { type: boolean }, down_after_seconds: { type: [integer, "null"], minimum: 1, maximum: 31536000, description: Null means never. }, stable_for_seconds: { type: integer, minimum: 1, maximum: 31536000 } } } } } }
      responses: &autopilot_applied { "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/Applied" } } } }, 4XX: { $ref: "#/components/responses/Problem" }, 5XX: { $ref: "#/components/responses/Problem" } }
  /v1/cluster/autopilot/unmark:
    post:
      operationId: unmark_autopilot
      tags: [cluster]
      summary: Start a sync of all members that clears the single-copy mark
      requestBody: { required: false, content: { application/json: { schema: { type: object } } } }
      responses: *autopilot_applied
  /v1/cluster/autopilot/admit:
    post:
      operationId: admit_member
      tags: [cluster]
      summary: Let a removed or retired node join again
      requestBody: { required: true, content: { application/json: { schema: { type: object, required: [node], properties: { node: { type: string } } } } } }
      responses: *autopilot_applied
  /v1/cluster/autopilot/retire:
    post:
      operationId: retire_members
      tags: [cluster]
      summary: Move all data off nodes, and remove them once they have stopped
      requestBody: { required: true, content: { application/json: { schema: { type: object, required: [nodes], properties: { nodes: { type: array, minItems: 1, items: { type: string } } } } } } }
      responses: *autopilot_applied
  /v1/transfers:
    get:
      operationId: get_transfers
      tags: [cluster]
      summary: Get the progress of data transfers
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: true
                properties:
                  remaining:
                    type: object
                    description: What the running change has still to copy, excluding shards of strong buckets.
                    additionalProperties: true
                    properties:
                      arcs: { $ref: "#/components/schemas/Count" }
                      bytes: { type: [integer, "null"], format: int64, description: An estimate that excludes the received part of each arc. Null if unknown. }
                      total_bytes: { type: [integer, "null"], format: int64, description: Includes what has been copied. }
                      seconds: { type: [integer, "null"], description: At the receivers' recent rates. Null if the change is stalled or a rate is unknown. }
                      stalled: { type: boolean, description: A receiver is down or receives nothing. }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /v1/hints:
    get: { operationId: get_hints, tags: [repair], summary: Get the hints waiting for delivery, description: "The writes of a key are merged, so \"hints\" usually counts keys. The fields that end in _total count writes.", parameters: [{ $ref: "#/components/parameters/node" }], responses: &nodes { "200": { description: One document per node., content: { application/json: { schema: { $ref: "#/components/schemas/NodeDocuments" } } } }, 4XX: { $ref: "#/components/responses/Problem" }, 5XX: { $ref: "#/components/responses/Problem" } } }
  /v1/hints/pause:
    post: { operationId: pause_hints, tags: [repair], summary: Pause hint delivery, requestBody: &target { required: false, content: { application/json: { schema: { type: object, properties: { target: { type: string }, region: { type: string, description: "Only for a sync, in place of target." }, quorum: { type: boolean, description: "Only for a sync. Ignores unreachable nodes if they are fewer than a write quorum in every arc." }, timeout_ms: { type: integer } } } } } }, responses: *open }
  /v1/hints/resume:
    post: { operationId: resume_hints, tags: [repair], summary: Resume hint delivery, requestBody: *target, responses: *open }
  /v1/hints/sync:
    post: { operationId: sync_hints, tags: [repair], summary: "Wait until a node has every write that the other members have now, also in strong buckets; 504 lists what is missing", requestBody: *target, responses: *open }
  /v1/anti-entropy:
    get: { operationId: get_anti_entropy, tags: [repair], summary: Get the differences between replicas, parameters: [{ $ref: "#/components/parameters/node" }, { name: arcs, in: query, schema: { const: all } }], responses: *nodes }
  /v1/anti-entropy/pause:
    post: { operationId: pause_anti_entropy, tags: [repair], summary: "Pause anti-entropy; 503 names the members that could not be reached", requestBody: &arc { required: false, content: { application/json: { schema: { type: object, properties: { arc: { type: integer } } } } } }, responses: *open }
  /v1/anti-entropy/resume:
    post: { operationId: resume_anti_entropy, tags: [repair], summary: Resume anti-entropy, requestBody: *arc, responses: *open }
  /v1/anti-entropy/run:
    post: { operationId: run_anti_entropy, tags: [repair], summary: "Run anti-entropy now, for one arc or all", requestBody: *arc, responses: *open }
  /v1/debug/key/{bucket}/{key}:
    parameters: [{ $ref: "#/components/parameters/bucket" }, { $ref: "#/components/parameters/key" }, { $ref: "#/components/parameters/query_key" }]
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
        Each value in "live" has a "preview" of at most its first 40 bytes, or a "preview_base64" if they are not UTF-8. Expired values and deletion markers have neither.
        In a typed bucket the report has "type". For a document or a counter, each replica lists its "entries", and "live" has its rendered value.
        In a strong bucket the report has "shard" and "leader", and lists the shard's voters with the role "primary" and its learners with "learner".
        A voter that has the leader's log has the result of a read as "live". Other replicas are "stale" or have an "error", and have no "live".
      parameters:
        - { name: member, in: query, schema: { type: string }, description: "Sets: the member to examine. The default is the first." }
      responses: *open

  /v1/overview:
    get:
      operationId: get_overview
      tags: [node]
      summary: Get an overview of the cluster
      responses:
        "200": { description: The overview., content: { application/json: { schema: { $ref: "#/components/schemas/Overview" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/events:
    get:
      operationId: get_events
      tags: [node]
      summary: Stream changes to the overview
      description: The events are snapshot, patch (RFC 7396), sample, fact, resync and bye. An EventSource gets an error event instead of 429 or 5xx, as from a watch.
      parameters:
        - { name: topics, in: query, schema: { type: string }, description: "overview, metrics, events" }
        - { name: Last-Event-ID, in: header, schema: { type: string } }
      responses:
        "200": { description: Events., content: { text/event-stream: { schema: { type: string } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/slow:
    get:
      operationId: get_slow
      tags: [node]
      summary: Get the slowest recent requests
      description: A node lists its 128 slowest data requests of each of the last ten minutes, out of the 32 that each event loop keeps, in at most 4 MiB. Watches and lock requests that wait are not listed.
      parameters: [{ $ref: "#/components/parameters/node" }]
      responses:
        "200": { description: One document per node., content: { application/json: { schema: { $ref: "#/components/schemas/SlowRequests" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/used-buckets:
    get:
      operationId: get_used_buckets
      tags: [buckets]
      summary: List the buckets that have been written to
      description: '"buckets": [{"name"}], configured or not, at most 1000 per node. While "more" is true, "cursor" names the next page; "partial" says that a node''s names may be missing. A bucket whose keys were all deleted is listed until it is dropped.'
      parameters: [{ $ref: "#/components/parameters/node" }, { name: cursor, in: query, schema: { type: string }, description: The cursor of the previous page. }]
      responses: *nodes
  /v1/buckets/{bucket}/size:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: get_bucket_size
      tags: [buckets]
      summary: Estimate the keys and bytes of a bucket
      description: Needs the verb monitor, or list on the whole bucket. Results are cached for up to a minute.
      responses:
        "200":
          description: The estimate. keys, bytes and accuracy are absent until a node has measured the bucket.
          content:
            application/json:
              schema:
                type: object
                required: [bucket, partial]
                properties:
                  bucket: { type: string }
                  keys: { type: integer, format: int64 }
                  bytes: { type: integer, format: int64, description: "Of the keys and their values, for one replica and before compression." }
                  accuracy: { enum: [counted, sampled], description: How the number of keys was obtained. }
                  partial: { type: boolean, description: "A node or shard did not report, and the result is extrapolated from the others; or hints wait for delivery." }
        4XX: { $ref: "#/components/responses/Problem" }
  /v1/buckets/{bucket}/largest:
    parameters: [{ $ref: "#/components/parameters/bucket" }]
    get:
      operationId: get_largest
      tags: [buckets]
      summary: Estimate the largest partitions and keys of a bucket
      description: Needs list on the whole bucket. Each node reads a bounded sample of its replicas.
      responses:
        "200":
          description: At most 20 of each, the largest first. Bytes are those of keys and values, for one replica and before compression.
          content:
            application/json:
              schema:
                type: object
                required: [bucket, partial, partitions, keys]
                properties:
                  bucket: { type: string }
                  partial: { type: boolean, description: A node did not report. }
                  partitions:
                    type: array
                    description: Empty unless the bucket has a placement.
                    items: { type: object, required: [keys, bytes], properties: { prefix: { type: string }, prefix_base64: { type: string }, keys: { type: integer, format: int64 }, bytes: { type: integer, format: int64 } } }
                  keys:
                    type: array
                    items: { type: object, required: [bytes], properties: { key: { type: string }, key_base64: { type: string }, bytes: { type: integer, format: int64 } } }
              example: { bucket: feed, partial: false, partitions: [{ prefix: ann/, keys: 300, bytes: 36000 }], keys: [{ key: ann/2027-01-08T10:00, bytes: 900 }] }
        4XX: { $ref: "#/components/responses/Problem" }
  /v1/hot-keys:
    get: { operationId: get_hot_keys, tags: [node], summary: Get the most requested keys and partitions, description: "Each node lists at most 200, and keys has the first 200 of all nodes together. In a bucket with a placement, an entry has partition, and its key is the prefix of that partition.", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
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
      description: 'Columns: "reads" and "writes" are per second, "bytes" is null until measured, and "hints" counts the hints held for other nodes. "measuring" is true while "bytes" is being renewed, "largest_arc_bucket" names the bucket that fills most of the largest arc or is empty, and "table_bytes" is the size of the table files that hold arcs, which excludes strong buckets.'
      parameters: [{ $ref: "#/components/parameters/node" }]
      responses: *nodes
  /v1/transfers/incoming:
    get: { operationId: get_incoming, tags: [cluster], summary: Get the arcs and shards that each node is receiving, description: "The `fraction` of an arc is how much of it has arrived, from 0 to 1.", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/log:
    get:
      operationId: get_log
      tags: [node]
      summary: Get the recent log lines of the nodes
      parameters:
        - { $ref: "#/components/parameters/node" }
        - { name: level, in: query, schema: { enum: [trace, debug, info, warn, error] }, description: The minimum level. }
        - { name: lines, in: query, schema: { type: integer, minimum: 0 }, description: Lines per node; default 200. }
      responses: *nodes
  /v1/config/reload:
    post: { operationId: reload_config, tags: [node], summary: "Reload the configuration, and report what changed and what needs a restart", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/compact:
    post: { operationId: compact, tags: [node], summary: "Start rewriting all table files without their garbage; returns at once", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/compaction:
    get: { operationId: get_compaction, tags: [node], summary: "Progress of the latest compaction started by POST /v1/compact", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/scrub:
    get: { operationId: get_scrub, tags: [node], summary: "The state and schedule of the disk scrub and the replica scrub", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/scrub/start:
    post:
      operationId: start_scrub
      tags: [node]
      summary: Start a round of the scrubs from the beginning; returns at once
      parameters: &scrub_parameters
        - { $ref: "#/components/parameters/node" }
        - { name: kind, in: query, description: Only this scrub; both by default., schema: { type: string, enum: [disk, replicas] } }
      responses: *nodes
  /v1/scrub/pause:
    post: { operationId: pause_scrub, tags: [node], summary: "Pause the scrubs, also across restarts", parameters: *scrub_parameters, responses: *nodes }
  /v1/scrub/resume:
    post: { operationId: resume_scrub, tags: [node], summary: "Resume the scrubs where they were paused", parameters: *scrub_parameters, responses: *nodes }
  /v1/usage:
    get:
      operationId: get_usage
      tags: [cluster]
      summary: Get the sizes and the traffic of the busiest buckets and users
      parameters:
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 20 }, description: 'The rest is summed in an entry named "(other)".' }
      responses:
        "200":
          description: Rates over about two seconds, summed over the nodes.
          content:
            application/json:
              schema:
                type: object
                required: [buckets, users, partial]
                properties:
                  buckets: &usage
                    type: array
                    items:
                      type: object
                      required: [name, requests_per_second, errors_per_second, received_bytes_per_second, sent_bytes_per_second, delayed_per_second]
                      properties:
                        name: { type: string }
                        requests_per_second: { type: number }
                        errors_per_second: { type: number }
                        received_bytes_per_second: { type: number }
                        sent_bytes_per_second: { type: number }
                        delayed_per_second: { type: number, description: Requests that waited for their fair share. }
                        stored_bytes: { type: integer, format: int64, description: Of a bucket that has been measured. }
                        quota: { type: integer, format: int64 }
                  users: *usage
                  stored:
                    type: object
                    description: The estimated size of all buckets, uncompressed, with each key counted once.
                    required: [keys, bytes, partial]
                    properties:
                      keys: { type: integer, format: int64 }
                      bytes: { type: integer, format: int64 }
                      partial: { type: boolean, description: "A node did not report, or a part of a bucket has not been measured yet." }
                  partial: { type: boolean, description: A node did not report. }
        4XX: { $ref: "#/components/responses/Problem" }
  /v1/workers:
    get: { operationId: get_workers, tags: [node], summary: "The background workers: state, reason for waiting, last success and last error", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/encryption:
    get: { operationId: get_encryption, tags: [node], summary: "Encryption at rest: whether it is enabled, the files and bytes under each master key, and the state of the latest rewrite", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/encryption/rewrite:
    post: { operationId: rewrite_encryption, tags: [node], summary: "Reload the master keys and start rewriting the files that are plain or under an old key; returns at once", parameters: [{ $ref: "#/components/parameters/node" }], responses: *nodes }
  /v1/history:
    get:
      operationId: get_history
      tags: [node]
      summary: Get recent metric time series
      description: 'A node lists under "copies" the series that it holds of nodes that are down or have left.'
      parameters:
        - { $ref: "#/components/parameters/node" }
        - { name: series, in: query, schema: { type: string } }
        - { name: step, in: query, schema: { type: integer, minimum: 0 } }
      responses: *nodes

  /v1/auth/whoami:
    get:
      operationId: get_whoami
      tags: [auth]
      summary: Get the caller and its grants
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/WhoAmI" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/auth/can:
    get:
      operationId: get_access_decision
      tags: [auth]
      summary: Explain whether a user may do something
      parameters:
        - { name: user, in: query, schema: { type: string }, description: "The default is the caller. Another user needs the verb auth." }
        - { name: verb, in: query, required: true, schema: { type: string }, description: "One of the verbs." }
        - { name: bucket, in: query, schema: { type: string }, description: "Not needed for cluster-wide verbs." }
        - { name: key, in: query, schema: { type: string }, description: "Without it, the question is about the whole bucket." }
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/AccessDecision" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/auth/roles:
    get:
      operationId: get_roles
      tags: [auth]
      summary: List the roles
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/Roles" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/auth/roles/{name}:
    parameters: [{ name: name, in: path, required: true, schema: { type: string } }]
    get:
      operationId: get_role
      tags: [auth]
      summary: Get a role
      responses:
        "200": { description: Success., headers: { ETag: &entry_etag { schema: { type: string }, description: For If-Match. } }, content: { application/json: { schema: { $ref: "#/components/schemas/Role" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    put:
      operationId: put_role
      tags: [auth]
      summary: Create or replace a role
      parameters: &entry_parameters
        - &force { name: force, in: query, schema: { type: boolean }, description: "Also if no user would be left with the permission auth, which otherwise gets 409 last_admin." }
        - { name: If-Match, in: header, schema: { type: string }, description: "412 precondition_failed unless the entry has one of these ETags; * is any." }
        - { name: If-None-Match, in: header, schema: { type: string }, description: "412 precondition_failed if the entry has one of these ETags; * is any." }
      requestBody: { required: true, content: { application/json: { schema: { $ref: "#/components/schemas/Role" } } } }
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/Role" } } } }
        "201": { description: Created., content: { application/json: { schema: { $ref: "#/components/schemas/Role" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_role
      tags: [auth]
      summary: Delete a role and take it from its users
      parameters: [*force]
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/AccessChange" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/auth/users:
    get:
      operationId: get_users
      tags: [auth]
      summary: List the users
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/Users" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/auth/users/{name}:
    parameters: [{ name: name, in: path, required: true, schema: { type: string } }]
    get:
      operationId: get_user
      tags: [auth]
      summary: Get a user
      responses:
        "200": { description: Success., headers: { Accept-Patch: { schema: { type: string } }, ETag: *entry_etag }, content: { application/json: { schema: { $ref: "#/components/schemas/User" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    put:
      operationId: put_user
      tags: [auth]
      summary: Create or replace a user
      parameters: *entry_parameters
      description: An omitted rate_limit or byte_rate_limit is removed, with an Ouro-Warning.
      requestBody: { required: true, content: { application/json: { schema: { $ref: "#/components/schemas/User" } } } }
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/User" } } } }
        "201": { description: Created., content: { application/json: { schema: { $ref: "#/components/schemas/User" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    patch:
      operationId: patch_user
      tags: [auth]
      summary: Change some properties of a user
      parameters: *entry_parameters
      description: >-
        Omitted properties are kept, also if other requests change them concurrently. Null removes a limit, and roles replaces the whole list.
        The user must exist (404).
      requestBody: *property_patch
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/User" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_user
      tags: [auth]
      summary: Delete a user and revoke its tokens
      parameters: [*force]
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/AccessChange" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/auth/tokens:
    get:
      operationId: get_tokens
      tags: [auth]
      summary: List the tokens without their secrets
      parameters:
        - { name: user, in: query, schema: { type: string }, description: "Only the tokens of this user." }
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/Tokens" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    post:
      operationId: create_token
      tags: [auth]
      summary: Create a token
      description: Only this response shows the token. The cluster stores its hash.
      requestBody: { required: true, content: { application/json: { schema: { $ref: "#/components/schemas/TokenRequest" } } } }
      responses:
        "201": { description: Created., content: { application/json: { schema: { $ref: "#/components/schemas/Token" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/auth/tokens/{id}:
    parameters: [{ name: id, in: path, required: true, schema: { type: string } }]
    get:
      operationId: get_token
      tags: [auth]
      summary: Get a token without its secret
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/Token" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: revoke_token
      tags: [auth]
      summary: Revoke a token
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/AccessChange" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/auth/revocations:
    get:
      operationId: get_revocations
      tags: [auth]
      summary: List the revoked keys of client certificates
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/Revocations" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/auth/revocations/{id}:
    parameters: [{ name: id, in: path, required: true, schema: { type: string }, description: "The SHA-256 of the certificate's SubjectPublicKeyInfo, as 64 lower-case hexadecimal digits." }]
    put:
      operationId: put_revocation
      tags: [auth]
      summary: Revoke the client certificates that have this key
      responses:
        "200": { description: It was revoked before., content: { application/json: { schema: { $ref: "#/components/schemas/Revocation" } } } }
        "201": { description: Revoked., content: { application/json: { schema: { $ref: "#/components/schemas/Revocation" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
    delete:
      operationId: delete_revocation
      tags: [auth]
      summary: Accept a revoked key again
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/AccessChange" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/auth/status:
    get: { operationId: get_access_status, tags: [auth], summary: "Get each node's mode, revision and count of anonymous requests", responses: *nodes }
  /v1/auth/export:
    get:
      operationId: export_access
      tags: [auth]
      summary: Get all users, stored roles and revoked keys, without tokens
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/AccessPolicy" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }
  /v1/auth/import:
    post:
      operationId: import_access
      tags: [auth]
      summary: Create or replace users and roles atomically
      parameters: [*force]
      requestBody: { required: true, content: { application/json: { schema: { $ref: "#/components/schemas/AccessPolicy" } } } }
      responses:
        "200": { description: Success., content: { application/json: { schema: { $ref: "#/components/schemas/AccessChange" } } } }
        4XX: { $ref: "#/components/responses/Problem" }
        5XX: { $ref: "#/components/responses/Problem" }

  /:
    get:
      operationId: get_index
      tags: [node]
      summary: "Get the service index; browsers are redirected to the dashboard"
      responses:
        "200": { description: Version and links., content: { application/json: { schema: { $ref: "#/components/schemas/Index" } } } }
        "302": { description: Redirect to /ui/., headers: { Location: { required: true, schema: { type: string } } } }
        4XX: { $ref: "#/components/responses/Problem" }
    post: &dynamodb
      operationId: call_default_dynamodb
      tags: [dynamodb]
      summary: Run a DynamoDB operation on the bucket dynamodb
      description: Also accepts AWS Signature Version 4.
      parameters: [{ name: X-Amz-Target, in: header, required: true, schema: { type: string }, example: DynamoDB_20120810.ListTables }]
      requestBody: { required: true, content: &aws_json { application/x-amz-json-1.0: {} } }
      responses:
        "200": { description: The operation's result., content: *aws_json }
        4XX: { description: An error in DynamoDB's format. Nothing was applied., content: *aws_json }
        5XX: { description: "An error in DynamoDB's format. After 500, the outcome is unknown.", content: *aws_json }
  /v1/dynamodb/{bucket}:
    parameters: [{ name: bucket, in: path, required: true, schema: { type: string } }]
    post: { <<: *dynamodb, operationId: call_dynamodb, summary: Run a DynamoDB operation on another bucket }
  /livez:
    get: &health
      operationId: get_livez
      security: []
      tags: [node]
      summary: Liveness probe
      parameters: [{ name: verbose, in: query, allowEmptyValue: true, schema: { type: string }, description: Include the result of every check. }]
      responses:
        "200": { description: The check passed., content: &checks { application/json: { schema: { $ref: "#/components/schemas/Health" } }, text/plain: { schema: { type: string } } } }
        "503": { description: "The check failed; the body gives the reasons.", content: *checks }
        4XX: { $ref: "#/components/responses/Problem" }
  /readyz:
    get:
      <<: *health
      operationId: get_readyz
      summary: Readiness probe
      parameters:
        - { name: verbose, in: query, allowEmptyValue: true, schema: { type: string }, description: Include the result of every check. }
        - { name: quorum, in: query, allowEmptyValue: true, schema: { type: string }, description: "Also fail if the node reaches fewer than half of the members that hold data. For load balancers." }
  /startupz:
    get: { <<: *health, operationId: get_startupz, summary: Startup probe }
  /ui/:
    get: &page
      operationId: get_dashboard
      security: []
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
        "503": { $ref: "#/components/responses/Problem" }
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
  securitySchemes:
    token: { type: http, scheme: bearer, description: "A token from POST /v1/auth/tokens, or a JWT of a configured issuer." }
    certificate: { type: mutualTLS, description: "The user is the certificate's common name, or follows from the setting certificate_users." }
  parameters:
    bucket: { name: bucket, in: path, required: true, schema: { type: string, pattern: "^([A-Za-z0-9._-]{1,255}|~[.]{1,2})$" }, example: users, description: "The buckets . and .. may be written as ~. and ~.., which browsers do not resolve." }
    key: { name: key, in: path, required: true, schema: { type: string }, example: ann, description: "The rest of the path, including slashes. It is percent-decoded once and must then be 1 to 4096 bytes long. It is empty if, and only if, the query has the parameter key." }
    index: { name: name, in: path, required: true, schema: { type: string }, example: recent, description: "1 to 64 letters, digits, and the characters . _ and -; the first is not a dot." }
    query_key: { name: key, in: query, schema: { type: string, minLength: 1 }, description: "The key, for clients that resolve . and .. in a path, such as browsers. The path must then end with the slash after the bucket." }
    node: { name: node, in: query, schema: { type: string }, description: Query only this node. }
    r: { name: r, in: query, schema: { type: integer, minimum: 0 }, description: Replicas that must respond to the read. }
    w: { name: w, in: query, schema: { type: integer, minimum: 0 }, description: "Replicas, or hints for them, that must acknowledge the write." }
    pr: { name: pr, in: query, schema: { type: integer, minimum: 0 }, description: How many of r must be primaries. }
    pw: { name: pw, in: query, schema: { type: integer, minimum: 0 }, description: How many of w must be primaries. }
    consistency: { name: consistency, in: query, schema: { enum: [one, quorum, all, strict] }, description: "Sets both r and w; strict counts primaries only, also in a sloppy bucket." }
    scope: { name: scope, in: query, schema: { enum: [local, global, each] }, description: "Where quorums count: in the serving region, over all replicas, or in every region. Default: the bucket's. Strong buckets reject it." }
    durability: { name: durability, in: query, schema: { enum: [disk, os, memory] }, description: How durable the write must be before a replica acknowledges it. }
    sloppy: { name: sloppy, in: query, schema: { type: boolean }, description: "Whether fallback nodes may accept the write for unavailable primaries. Default: the bucket's property." }
    only_missing: { name: only_missing, in: query, schema: { type: boolean }, description: "For backfills. A put of a plain value fails with 412 if the key exists, and a patch of a set adds only the members that are missing. In an eventual bucket it is no lock: the write can succeed and still lose to a concurrent one. The value has no Last-Modified there, and the request takes no context and ignores its idempotency key." }
    timeout: { name: timeout, in: query, schema: { type: integer, minimum: 0 }, description: "Milliseconds, up to 60000; default 5000." }
    context: { name: Ouro-Context, in: header, schema: { type: string }, description: The context of the response whose values this write replaces. }
    if_fence: { name: If-Fence, in: header, schema: { type: string }, example: "lock=job;token=0000100000000002", description: "Strong buckets: 412 fenced unless the token holds the lock now. The short form NAME:TOKEN is split at its last colon." }
    if_match: { name: If-Match, in: header, schema: { type: string }, description: "Strong buckets: 412 precondition_failed unless the key has one of these ETags, which may be weak or unquoted; * is any." }
    if_none_match: { name: If-None-Match, in: header, schema: { type: string }, description: "Strong buckets: 412 precondition_failed if the key has one of these ETags; * is any." }
    expected_type: { name: Ouro-Type, in: header, schema: { enum: [document, counter, set] }, description: "The bucket rejects the request with 409 wrong_type if it has another type. Send it with the PATCH of a set, which is also a valid patch of a document." }
    idempotency: { name: Idempotency-Key, in: header, schema: { type: string }, description: "A write that is retried with the same key is applied only once. A key of the form o1.SESSION.BIRTH gets 409 attempt_too_old if it may have been forgotten." }
    cluster: { name: Ouro-Cluster, in: header, schema: { type: string }, description: "CLUSTER or CLUSTER.FOUNDING, with the ids of /v1/ring. `*` matches any cluster, and the response then names it. Every operation honors it." }
    retry: { name: Ouro-Retry, in: header, schema: { enum: ["1"] }, description: An earlier attempt with this idempotency key may have been applied. }

  responses:
    Problem:
      description: An error.
      headers: { X-Request-Id: { required: true, schema: { type: string } }, traceresponse: *trace, Ouro-Type: *type }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem" }
          example: { type: "urn:ouro:problem:timeout", title: Gateway Timeout, status: 504, code: timeout, detail: 1 of 2 required replicas responded in time, retryable: true, indeterminate: true, acked: 1, needed: 2, request_id: 5c1d9e04a7b3f268 }
    NoValue:
      description: The key does not exist; the returned context can be used to create it.
      headers: *answer
      content: { application/problem+json: { schema: { $ref: "#/components/schemas/Problem" } } }
    Value:
      description: The stored value.
      headers:
        <<: *answer
        Last-Modified: { schema: { type: string } }
        Ouro-Lease: { schema: { $ref: "#/components/schemas/Hex16" } }
        Ouro-Expires: { schema: { type: string, format: date-time } }
        "Ouro-Meta-*": { schema: { type: string } }
        Ouro-Missing-Meta: { schema: { type: string, pattern: "^[0-9]+$" }, description: "The number of metadata items, if they are too large for headers and all omitted. A batch returns them." }
        Repr-Digest: { schema: { type: string, pattern: "^sha-256=:[A-Za-z0-9+/=]{44}:$" } }
        Accept-Ranges: { schema: { const: bytes } }
        Content-Range: { schema: { type: string, pattern: "^bytes " } }
      content: *bytes
    Siblings:
      description: The key has concurrent values. Merge them and PUT the result with this context.
      headers: *answer
      content:
        application/json:
          schema: { $ref: "#/components/schemas/Siblings" }
          example:
            context: AQEDc2VlbgI
            values:
              - { etag: 9f2c41d07be35a68, content_type: text/plain, last_modified: "2026-01-05T10:00:02.000Z", value: tea }
              - { etag: 41b7e0c95d2f8a13, content_type: text/plain, last_modified: "2026-01-05T10:00:01.000Z", value: milk }
        multipart/mixed: { schema: { type: string } }

  schemas:
    Time: { type: string, format: date-time }
    Hex16: { type: string, pattern: "^[0-9a-f]{16}$" }
    Count: { type: integer, format: int64, minimum: 0 }
    Names: { type: array, items: { type: [string, "null"] } }
    Problem:
      type: object
      required: [type, title, status, code, detail, retryable, indeterminate, request_id]
      properties:
        type: { type: string, pattern: "^urn:ouro:problem:" }
        title: { type: string }
        status: { type: integer, minimum: 400, maximum: 599 }
        code: { type: string, pattern: "^[a-z_0-9]+$", description: "A stable identifier whose meaning never changes. For example, 503 expiry_unconfirmed is retryable: a key of a strong bucket is past its expiry, but the clocks are not yet steady after a reboot or a change of leader." }
        detail: { type: string, description: What failed and what to do. }
        retryable: { type: boolean, description: The same request may succeed later. }
        indeterminate: { type: boolean, description: "The write may or may not have taken effect." }
        acked: { $ref: "#/components/schemas/Count" }
        needed: { $ref: "#/components/schemas/Count" }
        birth: { $ref: "#/components/schemas/Count" }
        request_id: { type: string }
        trace_id: { type: string, pattern: "^[0-9a-f]{32}$", description: The trace ID if the request had a traceparent. }
    Verb: { enum: [read, write, delete, list, watch, lock, bucket_admin, monitor, metrics, cluster, backup, auth, route, history] }
    Pending: { type: array, items: { type: string }, description: "In the response to a change: the nodes that have not applied it." }
    Grant:
      type: object
      required: [verbs]
      properties:
        bucket: { type: string, description: 'A name, or "*" for all buckets. Absent if all verbs are cluster-wide.' }
        prefix: { type: string, description: "Only the keys that begin with it. The default is all keys." }
        prefix_base64: { type: string, description: A prefix that is not UTF-8. }
        verbs: { type: array, items: { $ref: "#/components/schemas/Verb" } }
    Role:
      type: object
      required: [grants]
      properties:
        name: { type: string }
        builtin: { type: boolean }
        grants: { type: array, items: { $ref: "#/components/schemas/Grant" } }
        pending: { $ref: "#/components/schemas/Pending" }
    User:
      type: object
      required: [roles]
      properties:
        name: { type: string }
        roles: { type: array, items: { type: string } }
        rate_limit: { type: integer, minimum: 0, description: "Requests per second on each node; 0 or absent for no limit." }
        byte_rate_limit: { type: integer, format: int64, minimum: 0, description: "Bytes of request and response bodies per second on each node; 0 or absent for no limit." }
        pending: { $ref: "#/components/schemas/Pending" }
    TokenRequest:
      type: object
      required: [user]
      properties:
        user: { type: string }
        ttl: { type: integer, minimum: 1, description: "Seconds. Without it the token does not expire." }
        aws: { type: boolean, description: "Create AWS keys for the DynamoDB API instead of a bearer token." }
    Token:
      type: object
      required: [id, user, created]
      properties:
        id: { $ref: "#/components/schemas/Hex16" }
        user: { type: string }
        created: { $ref: "#/components/schemas/Time" }
        expires: { $ref: "#/components/schemas/Time" }
        token: { type: string, description: Only in the response to its creation. }
        aws: { type: boolean, description: "It signs DynamoDB requests, and is no bearer token." }
        access_key_id: { type: string, description: "In place of `token`, if `aws` is true." }
        secret_access_key: { type: string, description: "With `access_key_id`." }
        pending: { $ref: "#/components/schemas/Pending" }
    Roles: { type: object, required: [roles], properties: { roles: &roles { type: array, items: { $ref: "#/components/schemas/Role" } } } }
    Users: { type: object, required: [users], properties: { users: &users { type: array, items: { $ref: "#/components/schemas/User" } } } }
    Tokens: { type: object, required: [tokens], properties: { tokens: { type: array, items: { $ref: "#/components/schemas/Token" } } } }
    KeyFingerprint: { type: string, pattern: "^[0-9a-f]{64}$" }
    Revocation:
      type: object
      required: [id, revoked]
      properties:
        id: { $ref: "#/components/schemas/KeyFingerprint" }
        revoked: { $ref: "#/components/schemas/Time" }
        pending: { $ref: "#/components/schemas/Pending" }
    Revocations: { type: object, required: [revocations], properties: { revocations: { type: array, items: { $ref: "#/components/schemas/Revocation" } } } }
    AccessPolicy:
      type: object
      properties:
        roles: *roles
        users: *users
        revoked_keys: { type: array, items: { $ref: "#/components/schemas/KeyFingerprint" }, description: "An import adds them first, as a change of their own." }
    AccessChange:
      type: object
      required: [pending]
      properties:
        roles: { type: integer, description: The number of imported roles. }
        users: { type: integer, description: The number of imported users. }
        pending: { $ref: "#/components/schemas/Pending" }
    AccessDecision:
      type: object
      required: [allowed, reason]
      properties:
        allowed: { type: boolean }
        reason: { type: string }
        role: { type: string }
        grant: { $ref: "#/components/schemas/Grant" }
    WhoAmI:
      type: object
      required: [mode, user, via, roles, grants, verbs]
      properties:
        mode: { enum: ["off", permissive, required] }
        user: { type: [string, "null"] }
        via: { enum: [token, jwt, certificate, anonymous] }
        certificate_key: { $ref: "#/components/schemas/KeyFingerprint" }
        token_id: { $ref: "#/components/schemas/Hex16" }
        expires: { $ref: "#/components/schemas/Time" }
        roles: { type: array, items: { type: string } }
        grants: { type: array, items: { $ref: "#/components/schemas/Grant" } }
        verbs: { type: array, items: { $ref: "#/components/schemas/Verb" }, description: Every verb that is granted on anything. }
        rate_limit: { type: integer }
        byte_rate_limit: { type: integer, format: int64 }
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
        region: { type: string }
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
        meta_base64: { type: string, description: "The stored metadata verbatim, if meta does not represent all of it." }
        content_type_base64: { type: string, description: Present if the content type is not UTF-8. }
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
        partial: { type: boolean, description: "Too few replicas responded or have caught up for some arcs, so keys may be missing and deleted keys may be included." }
        items:
          type: array
          items:
            type: object
            description: "In a set bucket, an item has only the set's name and an empty etag."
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
              content_type_base64: { type: string }
              meta: { type: object, additionalProperties: { type: string } }
              meta_base64: { type: string, description: "The metadata in its stored form, if a value is not UTF-8." }
              lease: { $ref: "#/components/schemas/Hex16" }
              value: { type: string }
              value_base64: { type: string }
        more: { type: boolean }
        cursor: { type: string }
        scan: { enum: [partition, cluster] }
        order: { enum: [key, token] }
        since: { type: string, description: "Snapshot lists of watched buckets: the watch cursor of the snapshot." }
    SetPatch:
      type: object
      description: A member must not be in both lists.
      properties:
        add: { type: array, items: { type: string } }
        remove: { type: array, items: { type: string } }
    WatchEvent:
      type: object
      required: [event]
      properties:
        event: { enum: [put, delete, listed, resolved], description: "In a stream, this is the name of the event instead of a field of its data." }
        key: { type: string }
        key_base64: { type: string }
        member: { type: string, description: "In a set bucket, the member that was added or removed." }
        siblings: { type: integer }
        context: { type: string }
        <<: &version
          etag: { type: string }
          value: { type: string }
          value_base64: { type: string }
          content_type: { type: string }
          content_type_base64: { type: string }
          expires: { $ref: "#/components/schemas/Time" }
          meta: { type: object, additionalProperties: { type: string } }
          meta_base64: { type: string }
        time: { type: string, format: date-time, description: "In a strong bucket, the commit stamp or the resolved stamp, with six decimals. Absent in a first copy." }
        txn: { type: string, description: The same in all events of one transaction. }
        cause: { enum: [write, expiry, lease, restore, table_deleted] }
        old: { type: object, required: [etag], properties: *version, description: "With old=1, what was replaced. Absent if the key did not exist." }
        values: { type: array, items: { type: object, required: [etag], properties: *version }, description: "With values=1, the siblings, in place of value and content_type." }
    IndexDefinition:
      type: object
      required: [fields]
      properties:
        name: { type: string, description: Ignored in a request. }
        fields: &index_fields { type: array, minItems: 1, maxItems: 4, items: { type: string }, description: "Dotted paths; a backslash escapes. A leading - makes a field descending." }
        delimiter: &index_delimiter { type: string, description: "Each key prefix up to its first occurrence is indexed separately. Keys without it are omitted." }
        ignore_case: &index_ignore_case { type: array, items: { type: string }, description: The fields whose letter case is ignored. }
        unique: &index_unique { type: boolean, description: "Strong buckets: a write that gives two keys the same values fails with 409 unique_violation." }
        prefix: &index_prefix { type: string, description: "Strong buckets: only the keys with this prefix are indexed." }
    KeyAttribute:
      type: object
      required: [name, type]
      properties: { name: { type: string }, type: { enum: ["S", "N", "B"] } }
    DynamoTable:
      type: object
      required: [name, state, partition_key, indexes]
      properties:
        name: { type: string }
        partition_key: { $ref: "#/components/schemas/KeyAttribute" }
        sort_key: { $ref: "#/components/schemas/KeyAttribute" }
        items: { type: integer, format: int64, description: Absent until every shard has counted them. }
        bytes: { type: integer, format: int64, description: "As stored, in one replica." }
        state: { enum: [creating, active, deleting] }
        ttl_attribute: { type: string }
        indexes: { type: array, items: { $ref: "#/components/schemas/DynamoIndex" } }
    DynamoIndex:
      type: object
      required: [name, state, partition_key, local]
      properties:
        name: { type: string }
        partition_key: { $ref: "#/components/schemas/KeyAttribute" }
        sort_key: { $ref: "#/components/schemas/KeyAttribute" }
        partition_keys: { type: array, items: { $ref: "#/components/schemas/KeyAttribute" }, description: "Only if a key of the index has several attributes: all of the partition key. partition_key is the first." }
        sort_keys: { type: array, items: { $ref: "#/components/schemas/KeyAttribute" }, description: The same for the sort key. }
        items: { type: integer, format: int64, description: Absent until every shard has counted them. }
        bytes: { type: integer, format: int64, description: "As stored, in one replica." }
        state: { enum: [creating, active] }
        local: { type: boolean }
    SecondaryIndex:
      type: object
      required: [name, fields, state, percent, waiting_for]
      properties:
        name: { type: string }
        fields: *index_fields
        delimiter: *index_delimiter
        ignore_case: *index_ignore_case
        unique: *index_unique
        prefix: *index_prefix
        duplicates: { type: array, items: { type: string }, description: "If it has failed: two keys with the same value, or one with invalid JSON or too many values, written as in oversized. Empty unless the user may list and read the bucket." }
        bucket: { type: string, description: Only in the list of all buckets' indexes. }
        version: { type: integer, description: "2, or 1 for an index that is stored in the first format. Create it again to change that." }
        unchecked: { type: array, items: { type: string }, description: "Present if a unique index cannot check stored keys, which have a byte order mark or an object in an indexed field. Listed as in oversized." }
        oversized: { type: array, items: { type: string }, description: "Present if keys exceed the limits of the index. The first 10, or none if the user may not list the bucket. A key that is not UTF-8 is written as base64: and its encoding." }
        state: { enum: [building, ready, failed], description: "ready: all reachable replicas, or all shards, have built it. Only a unique index can fail." }
        percent: { type: integer, minimum: 0, maximum: 100 }
        waiting_for: { type: array, items: { type: string }, description: "The nodes that must still build it or, in a strong bucket, shards such as \"shard 3\"." }
    Scalar: { type: [string, number, boolean, "null"] }
    Query:
      type: object
      properties:
        where: &where
          type: object
          description: For each dotted path, a value or operators. All must hold, and one element of an array must satisfy all of a path's comparisons.
          additionalProperties:
            oneOf:
              - { type: string }
              - { type: number }
              - { type: boolean }
              - { type: "null" }
              - type: object
                properties:
                  eq: { $ref: "#/components/schemas/Scalar" }
                  gt: { $ref: "#/components/schemas/Scalar" }
                  gte: { $ref: "#/components/schemas/Scalar" }
                  lt: { $ref: "#/components/schemas/Scalar" }
                  lte: { $ref: "#/components/schemas/Scalar" }
                  prefix: { type: string }
                  in: { type: array, maxItems: 1000, items: { $ref: "#/components/schemas/Scalar" } }
                  ne: { $ref: "#/components/schemas/Scalar" }
                  exists: { type: boolean }
                  element: { type: object, additionalProperties: true, description: "Conditions as in where, which one object at the path must satisfy." }
              - { type: array, items: { type: object }, description: "Only for the names any and all: conditions as in where, of which one or each must hold." }
        prefix: { type: string, description: "A key prefix. An index with a delimiter requires one that ends with it; other indexes reject it." }
        start: { type: string, description: "Without an index: the first key, inclusive." }
        end: { type: string, description: "Without an index: the end of the keys, exclusive." }
        reverse: { type: boolean }
        limit: { type: integer, minimum: 1, maximum: 10000, description: "Default 100, or all for application/x-ndjson." }
        cursor: { type: string, description: The cursor from the previous page. }
        fields: { type: array, items: { type: string }, description: The paths to keep in each document. Arrays are kept whole. }
        count: { type: boolean, description: "Count the matches, without limit. While more is true, continue and add." }
        sum: { type: string, description: A path whose numbers are added exactly. Implies count. }
        min: { type: string, description: A path whose lowest value other than null is returned. Implies count. }
        max: { type: string, description: The same for the highest value. }
        group_by: { type: string, description: "A path. The totals are also returned for each of its values, up to 1,000. Implies count." }
    QueryUpdate:
      type: object
      description: Has either patch or delete.
      properties:
        where: *where
        prefix: { type: string, description: As in a query. }
        reverse: { type: boolean }
        limit: { type: integer, minimum: 1, maximum: 128, default: 1 }
        patch: { type: object, additionalProperties: true, description: A JSON merge patch. }
        delete: { type: boolean }
    QueryUpdateResult:
      type: object
      required: [items, unknown, more]
      properties:
        items:
          type: array
          description: The keys after the patch, or before the delete.
          items:
            type: object
            required: [etag, document]
            properties:
              key: { type: string }
              key_base64: { type: string }
              etag: { type: string }
              document: { type: object, additionalProperties: true }
        unknown: { type: array, items: { type: string }, description: "Keys that may have been changed. A key that is not UTF-8 is written as base64: and its encoding." }
        more: { type: boolean, description: Further keys may match. }
        stopped:
          type: object
          description: The error that ended the update after it had changed items.
          required: [status, code, detail]
          properties: { status: { type: integer }, code: { type: string }, detail: { type: string } }
    QueryPage:
      type: object
      required: [more, examined]
      properties:
        items:
          type: array
          items:
            type: object
            required: [etag, document]
            properties:
              key: { type: string }
              key_base64: { type: string }
              etag: { type: string }
              siblings: { type: integer, minimum: 2 }
              document: { type: object, additionalProperties: true }
        count: { $ref: "#/components/schemas/Count" }
        sum: { type: number }
        min: { $ref: "#/components/schemas/Scalar" }
        max: { $ref: "#/components/schemas/Scalar" }
        groups:
          type: array
          description: Ascending by value. Like the other totals, they cover only this page.
          items:
            type: object
            required: [value, count]
            properties:
              value: { $ref: "#/components/schemas/Scalar" }
              count: { $ref: "#/components/schemas/Count" }
              sum: { type: number }
              min: { $ref: "#/components/schemas/Scalar" }
              max: { $ref: "#/components/schemas/Scalar" }
        more: { type: boolean, description: "A page may be short or empty and not be the last." }
        cursor: { type: string }
        examined: { $ref: "#/components/schemas/Count" }
    Txn:
      type: object
      properties:
        fence: { type: object, required: [lock, token], properties: { lock: { type: string }, token: { type: string } } }
        compare:
          type: array
          maxItems: 128
          items:
            type: object
            description: "A key and exactly one of etag, value, exists, number, decimal and where, or a range and exactly one of etag, exists and count."
            properties:
              key: { type: string }
              key_base64: { type: string }
              <<: &range
                prefix: { type: string }
                prefix_base64: { type: string }
                start: { type: string, description: The inclusive lower bound. }
                start_base64: { type: string }
                end: { type: string, description: The exclusive upper bound. }
                end_base64: { type: string }
              op: { enum: ["==", "!=", "<", "<=", ">", ">="], default: "==", description: The orderings are for number and count only. }
              etag: { type: string, description: "For a range, the etag that a get of the same range returned." }
              field: { type: string, description: "The path of a field in the key's JSON object, to which value, exists or number then applies." }
              value: { type: [string, number, boolean, "null"], description: A string unless the compare has a field. }
              value_base64: { type: string }
              exists: { type: boolean, description: "For a range, whether it has any key." }
              number: { type: integer, format: int64 }
              decimal: { type: [number, string], description: "Like number, but exact for any stored number." }
              count: { type: integer, format: int64, description: The number of keys in the range. }
              where: *where
        then: &operations
          type: array
          maxItems: 128
          items:
            type: object
            required: [op]
            description: "put, append and patch take value, and add takes by. content_type, meta and lease are for put only. get and delete take a key or a range."
            properties:
              op: { enum: [get, put, append, add, delete, patch] }
              key: { type: string }
              key_base64: { type: string }
              <<: *range
              keys_only: { type: boolean, description: A get of a range returns no values. }
              all: { type: boolean, description: A delete removes every key of the bucket. }
              value: { anyOf: &stored_json [{ type: string }, { type: object }, { type: array, items: {} }], description: "An object or array is stored as JSON. For patch, a JSON merge patch or its text." }
              value_base64: { type: string }
              content_type: { type: string }
              meta: { type: object, additionalProperties: { type: string } }
              ttl: { oneOf: [{ $ref: "#/components/schemas/Count" }, { type: string, enum: [keep] }], description: "As Ouro-TTL. For add, append and patch, it applies only if they create the key, or with renew." }
              lease: { type: string }
              by: { type: [integer, number, string], description: "A 64-bit signed integer. With decimal, any number or its text." }
              decimal: { type: boolean, description: "An add of exact decimal numbers of up to 38 significant digits." }
              field: { type: string, description: "For add, the path of a field in the key's JSON object." }
              renew: { type: boolean, description: "For patch: the TTL also applies to a key that exists." }
        else: *operations
    TxnResult:
      type: object
      required: [succeeded, compared, results]
      properties:
        succeeded: { type: boolean, description: "All compares were true, and then ran." }
        compared: { type: array, items: { type: boolean } }
        results:
          type: array
          items:
            type: object
            required: [status]
            properties:
              status: { enum: [200, 201, 204, 404] }
              etag: { $ref: "#/components/schemas/Hex16" }
              value: { type: string }
              value_base64: { type: string }
              content_type: { type: string }
              content_type_base64: { type: string }
              count: { $ref: "#/components/schemas/Count", description: The keys of a range that were read or deleted. }
              items:
                type: array
                description: "A get of a range: its keys in order. The result's etag is then a digest that changes with every write in the range."
                items: { type: object, required: [etag], properties: { key: { type: string }, key_base64: { type: string }, <<: *version } }
    Lease:
      type: object
      required: [lease, ttl]
      properties:
        lease: { $ref: "#/components/schemas/Hex16" }
        ttl: { $ref: "#/components/schemas/Count" }
        remaining_ms: { $ref: "#/components/schemas/Count" }
        locks: { type: array, items: { type: string } }
    Lock:
      type: object
      required: [lease, token]
      properties:
        name: { type: string }
        lease: { $ref: "#/components/schemas/Hex16" }
        token: { $ref: "#/components/schemas/Hex16" }
        position: { type: integer, minimum: 1 }
        waiters: { $ref: "#/components/schemas/Count" }
        user: { type: string, description: The creator of the lease. }
    Shard:
      type: object
      required: [shard, state, leader, term, voters, learners, bytes, prepared]
      properties:
        shard: { $ref: "#/components/schemas/Count" }
        state: { enum: [ok, moving, unavailable, incoming], description: "An incoming shard is taking over half of another one's keys." }
        first_token: { $ref: "#/components/schemas/Hex16", description: "The lowest of its tokens. After growth, shard numbers are not in token order." }
        leader: { type: [string, "null"] }
        term: { type: [integer, "null"], format: int64 }
        voters: { $ref: "#/components/schemas/Names" }
        learners: { $ref: "#/components/schemas/Names" }
        bytes: { type: [integer, "null"], format: int64 }
        prepared: { type: [integer, "null"], description: Transactions that hold keys here and await their decision. }
        lagging: { $ref: "#/components/schemas/Names", description: "The voters that are down or behind the leader, in any state." }
    ShardMoves:
      description: Shards of strong buckets whose voters change.
      type: array
      items:
        type: object
        required: [bucket, shard, to, from, bytes]
        properties:
          bucket: { type: string }
          shard: { $ref: "#/components/schemas/Count" }
          to: { $ref: "#/components/schemas/Names" }
          from: { $ref: "#/components/schemas/Names" }
          bytes: { type: [integer, "null"], format: int64, description: "The shard's size, if it is known. Null in GET /v1/cluster." }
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
              op: { enum: [put, get, delete, patch, add], description: "The value of a patch is the body of PATCH. The result of an add has the sum as its value." }
              bucket: { type: string }
              key: { type: string }
              key_base64: { type: string }
              value: { anyOf: *stored_json, description: "An object or array is stored as written, by default as application/json. It may hold about 25,000 JSON values; send a larger one as a string." }
              value_base64: { type: string }
              content_type: { type: string }
              content_type_base64: { type: string }
              meta_base64: { type: string, description: Metadata as a get returned it under this name. }
              context: { type: string }
              ttl: { oneOf: [{ type: integer }, { type: string, enum: [keep] }], description: As Ouro-TTL. }
              by: { type: [integer, number, string], description: "The amount of an add: a 64-bit signed integer, or its decimal text." }
              decimal: { type: boolean, description: "Strong buckets: by is an exact decimal number." }
              field: { type: string, description: As the parameter of an add. }
              renew: { type: boolean, description: As the parameter of a patch. }
              only_missing: { type: boolean, description: As the parameter of a put or a patch. }
              idempotency_key: { type: string }
              meta: { type: object, additionalProperties: { type: string } }
    BatchResults:
      type: object
      required: [results]
      properties:
        results: { type: array, items: { type: object, required: [status], additionalProperties: true, properties: { status: { type: integer }, warnings: { type: array, items: { type: string } } } } }
        warnings: { type: array, items: { type: string }, description: Names the first field beside ops that was ignored. }

    PropertiesWanted:
      type: object
      properties: &properties
        n: { type: integer, minimum: 1, description: Replicas of each key. }
        r: &quorum { oneOf: [{ type: string, enum: [quorum] }, { type: integer, minimum: 1 }], description: "quorum is a majority of the existing replicas." }
        w: *quorum
        pr: { type: integer, minimum: 0 }
        pw: { type: integer, minimum: 0 }
        conflict: { enum: [siblings, lww, strong], description: "siblings returns all concurrent values; lww returns only the latest; strong orders all writes by Raft." }
        type: { enum: [value, document, counter, set, dynamodb], description: "What the keys hold. dynamodb implies conflict strong. Documents, counters and sets cannot be a default, and exclude lww, strong and require_context. Can change only while the bucket is empty." }
        shards: { enum: [1, 2, 4, 8, 16, 32, 64, 128, 256], description: "The minimum number of Raft groups of a strong bucket; default 1. Raising it makes the bucket grow, and omitting it keeps it. Absent for other buckets." }
        shard_mib: { type: integer, minimum: 0, maximum: 1048576, description: "A strong bucket doubles its shards when most are larger. 0: never. Default 2048 for type dynamodb and for a new bucket without shards and watch, otherwise 0. Omitting it later keeps it." }
        durability: { enum: [disk, os, memory] }
        sloppy: { type: boolean, description: "Whether hints on fallback nodes count toward quorums, so that reads can be stale. Default false, or true below feature level 9. Strong buckets ignore it." }
        sloppy_chosen: { type: boolean, description: "Marks a configured sloppy bucket in a backup. Ignored in a request." }
        require_context: { type: boolean, description: A write to an existing key must have an Ouro-Context. }
        watch: { type: boolean, description: Whether the bucket can be watched. }
        history: { type: integer, minimum: 0, description: "Seconds for which changes are kept: 600 to 35 days in a strong bucket, or to one day in others; 0 unsets it. Turns watch on. This and the next three are reported only if set." }
        history_mib: { type: integer, minimum: 0, maximum: 1048576, description: "Bounds the retained changes of each shard, or of an eventual bucket on each node. 0: 8192 with history or a stream, otherwise 256." }
        old_values: { type: boolean, description: The changes of a strong bucket keep what they replaced. Turns watch on. }
        aws_settings: { enum: [enforce, record], description: "For type dynamodb: record accepts a table's encryption and recovery settings even if the cluster does not meet them." }
        ttl: { type: integer, minimum: 0, description: "The TTL in seconds of writes without Ouro-TTL; 0 means no expiry." }
        siblings_max: { type: integer, minimum: 1 }
        value_max: { type: integer, minimum: 1 }
        quota: { type: integer, format: int64, minimum: 0, description: "Bytes of keys and values, beyond which writes that add data get 409 quota_exceeded; 0 for no limit. Reported only if the bucket or the defaults have one." }
        placement: { type: string, description: "A delimiter, such as /. Keys that are equal up to it are stored together, in order. Can change only while the bucket is empty." }
        regions: { type: [string, "null"], description: "Replicas by region, such as eu:3,us:3; n is their sum. Empty or null: the default regions if n is the default, and otherwise n replicas in the first region. Responses have regions, scope and home only in a cluster with regions." }
        default_regions: { type: string, description: "Where a bucket without regions is stored, if the defaults have regions. Ignored in a request." }
        scope: { enum: [local, global, each], description: Where quorums count by default. Not for strong buckets. }
        home: { type: [string, "null"], description: The region of a strong bucket's preferred leaders. }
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
            regions: { type: string }
            since: { $ref: "#/components/schemas/Time" }
            aborting: { type: boolean }
            arcs_done: { type: integer }
            arcs: { type: integer }
    Bucket:
      type: object
      required: &all [n, r, w, pr, pw, conflict, durability, sloppy, require_context, watch, ttl, siblings_max, value_max, placement]
      properties: *properties
    Warnings:
      type: object
      required: [warnings]
      properties: { warnings: { type: array, items: { type: string } } }
    BucketPlan:
      type: object
      required: [bucket, from, to, crossings, metadata, warnings]
      properties:
        bucket: { type: string }
        from: { type: string }
        to: { type: string }
        crossings: { type: array, description: The bytes that are copied between regions., items: { type: object, properties: { from: { type: string }, to: { type: string }, bytes: { type: [integer, "null"], format: int64 } } } }
        metadata: { type: object, properties: { votes: { type: object, additionalProperties: { type: integer } }, majority: { type: [string, "null"] } } }
        warnings: { type: array, items: { type: string } }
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
        founding: { $ref: "#/components/schemas/Hex16", description: "The founding id, which differs after the cluster is rebuilt." }
        epoch: { $ref: "#/components/schemas/Count" }
        as_of: { $ref: "#/components/schemas/Time" }
        n: { $ref: "#/components/schemas/Count" }
        arcs: { $ref: "#/components/schemas/Count" }
        nodes: { type: array, items: { type: object, additionalProperties: true, required: [id, name, http, peer, zone, weight, reachable, arcs, share] } }
        owners: { $ref: "#/components/schemas/Names" }
        target: { $ref: "#/components/schemas/Names", description: "The future owners, while a change runs." }
        phases: { type: array, items: { enum: [before, write_both, read_new, after] } }
        replication:
          description: The verdict of /v1/overview, as of a few seconds ago. Only for callers that may monitor.
          type: object
          required: [state, sentence]
          properties:
            state: { $ref: "#/components/schemas/ReplicationState" }
            sentence: { type: string }
        regions: { type: array, description: "The ring of each region. The top-level owners and target are the first region's.", items: { type: object, required: [name, first, owners], properties: { name: { type: string }, first: { type: boolean }, owners: { $ref: "#/components/schemas/Names" }, target: { $ref: "#/components/schemas/Names" } } } }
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
        shard: { $ref: "#/components/schemas/Count", description: "In a strong bucket, whose preference_list is the shard's replicas." }
        primary: { type: string }
        has_quorum: { type: boolean, description: "In an eventual bucket: whether this node reaches enough replicas of the key for the bucket's reads and writes." }
        preference_list: { $ref: "#/components/schemas/Names" }
        phase: { type: string }
        reads: { $ref: "#/components/schemas/Names" }
        writes: { $ref: "#/components/schemas/Names" }
        fallbacks: { $ref: "#/components/schemas/Names" }
        regions: { type: array, items: { type: object, required: [name, replicas, fallbacks], properties: { name: { type: string }, replicas: { $ref: "#/components/schemas/Names" }, fallbacks: { $ref: "#/components/schemas/Names" } } } }
    Cluster:
      type: object
      required: [cluster, epoch, as_of, self, members, metadata, staged, change]
      additionalProperties: true
      properties:
        cluster: { $ref: "#/components/schemas/Hex16" }
        founding: { type: string, description: "The founding id, which tells apart clusters that were bootstrapped from the same configuration." }
        epoch: { $ref: "#/components/schemas/Count" }
        as_of: { $ref: "#/components/schemas/Time" }
        self: { type: string }
        members: { type: array, items: { type: object, additionalProperties: true, required: [id, name, http, peer, zone, weight, status, reachable, liveness] } }
        metadata: { type: object, additionalProperties: true, required: [leader, role, term, voters, learners] }
        shard_moves: { $ref: "#/components/schemas/ShardMoves" }
        staged: { type: array }
        change: { type: [object, "null"], additionalProperties: true }
        fallback_nodes: { enum: ["n", all], description: How many nodes may store hints for an arc. }
        ended_changes:
          type: array
          description: The last 32 topology changes, oldest first. `began` is the epoch that the commit returned.
          items: { type: object, required: [began, ended, outcome], properties: { began: { $ref: "#/components/schemas/Count" }, ended: { $ref: "#/components/schemas/Count" }, outcome: { enum: [completed, rolled_back, partial], description: "partial: leaving nodes remain members, because their shards wait for an unreachable region." } } }
    Stage:
      type: object
      required: [action]
      properties:
        action: { enum: [leave, replace, weight, zone, unstage, lost, fallback_nodes, feature_level, rename_region] }
        count: { enum: ["n", all], description: "For fallback_nodes: how many nodes may store hints for an arc." }
        level: { type: integer, description: "For feature_level: the new level." }
        keep_sloppy: { type: array, items: { type: string }, description: "For feature_level: the buckets that stay sloppy when level 9 makes the others strict." }
        region: { type: string, description: "For rename_region, and for lost in place of nodes." }
        name: { type: string, description: The region's new name. }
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
      properties: { hash: { $ref: "#/components/schemas/Hex16" }, epoch: { $ref: "#/components/schemas/Count" }, warnings: { type: array }, shard_moves: { $ref: "#/components/schemas/ShardMoves" }, binding: { type: string, enum: [none, weights, zones, coarse], description: "Why loads do not follow the weights. weights: a node already has a replica of every arc. zones: replicas must be spread across zones. coarse: there are too few arcs for the number of nodes (see POST /v1/cluster/double)." } }
    AutopilotAction: { type: string, enum: [join, out, restore, rename, replace, take_back, retire, remove, double, abort, mark, unmark] }
    Autopilot:
      type: object
      required: [epoch, enabled, active, down_after_seconds, stable_for_seconds, marked, out, waiting, refusals, actions]
      properties:
        epoch: { $ref: "#/components/schemas/Count" }
        enabled: { type: boolean }
        active: { type: boolean, description: "It is on, and the metadata leader has supplied `waiting` and `refusals`." }
        down_after_seconds: { type: [integer, "null"], description: Null means never. }
        stable_for_seconds: { type: integer }
        marked: { type: boolean, description: "Writes may have a single copy, so dead members are not removed." }
        out: { type: array, items: { type: object, required: [node, reason, drained], properties: { node: { type: string }, reason: { type: string, enum: [down, replaced, retired] }, drained: { type: boolean, description: It has handed over all its data. } } } }
        waiting: { type: array, maxItems: 256, items: { type: object, required: [node, action, seconds], properties: { node: { type: [string, "null"] }, action: { $ref: "#/components/schemas/AutopilotAction" }, seconds: { type: integer, description: 0 if it waits only for a change or a proof. } } } }
        refusals: { type: array, maxItems: 256, items: { type: object, required: [node, action, reason, detail, command], properties: { node: { type: [string, "null"] }, action: { $ref: "#/components/schemas/AutopilotAction" }, reason: { type: string, enum: [zone_down, too_many_down, sole_copy, too_few_nodes, no_space, receiver_down, operator_staged, name_in_use, marked, unproven, change_stuck] }, detail: { type: string }, command: { type: string } } } }
        actions: { type: array, maxItems: 64, description: The newest is last., items: { type: object, required: [node, action, detail, epoch, at], properties: { node: { type: [string, "null"] }, action: { $ref: "#/components/schemas/AutopilotAction" }, detail: { type: string }, epoch: { $ref: "#/components/schemas/Count" }, at: { $ref: "#/components/schemas/Time" } } } }
    Applied:
      type: object
      required: [epoch, changed, what]
      properties: { epoch: { $ref: "#/components/schemas/Count" }, changed: { type: boolean }, what: { type: string } }
    SlowRequests:
      type: object
      required: [as_of, nodes]
      additionalProperties: true
      properties:
        as_of: { $ref: "#/components/schemas/Time" }
        nodes: { type: array, items: { type: object, required: [node, stale], additionalProperties: true, properties: { node: { type: string }, as_of: { $ref: "#/components/schemas/Time" }, stale: { type: boolean }, error: { type: string }, requests: { type: array, items: { $ref: "#/components/schemas/SlowRequest" } } } } }
    SlowRequest:
      description: One request, or one page of a streamed scan or query. It holds no values. Fields that do not apply are omitted.
      type: object
      required: [at, op, bucket, time_us, outcome]
      properties:
        at: { $ref: "#/components/schemas/Time" }
        op: { type: string, description: "get, put, delete or scan. In a request with several operations, op, bucket, key and outcome describe the slowest." }
        bucket: { type: string }
        key: { type: string, description: "Empty if the request names none. For a DynamoDB Query or Scan, the table and a slash." }
        key_base64: { type: string, description: Replaces a key that is not UTF-8. }
        time_us: { type: integer, format: int64, description: From the arrival of the request until its response was ready. }
        outcome: { type: string, description: "ok, refused, unavailable, timeout, overloaded or failed." }
        method: { type: string }
        route: { type: string, description: "Such as /v1/query/{bucket} or /v1/batch." }
        action: { type: string, description: "The DynamoDB operation, such as Query." }
        status: { type: integer }
        index: { type: string }
        fields: { type: array, items: { type: string }, description: Up to 16 fields that a query tested. }
        examined: { type: integer, format: int64, description: The keys that a scan or query read. }
        operations: { type: integer, description: "The operations of a batch or the keys of a transaction, if there are several." }
        request_bytes: { type: integer, format: int64 }
        response_bytes: { type: integer, format: int64, description: Before compression. }
        address: { type: string, description: The client's address and port. }
        user: { type: string }
        user_agent: { type: string }
        request_id: { type: string }
        trace: { type: string, description: A traceparent. }
        stages_us: { type: object, additionalProperties: { type: integer }, description: "Time by stage. queue lasts until the first operation began, and coordinate until the last one ended. The others are parts of these: fair_share, memory, read_pool, replica and storage." }
        redacted: { type: boolean, description: Something that the user may not see was removed. }
    ReplicationState:
      description: The first that applies. A partition is an arc or a shard. "few_replicas" means that all replicas are current, but a bucket has fewer than its n, or the defaults have only one.
      enum: [unavailable, down, rebuilding, behind, unknown, moving, few_replicas, full]
    Partitions:
      description: The arcs of the ring, or the shards of one strong bucket.
      type: object
      required: [state, sentence, total, current, unavailable, replicas]
      properties:
        state: { $ref: "#/components/schemas/ReplicationState" }
        sentence: { type: string }
        total: { $ref: "#/components/schemas/Count" }
        current: { $ref: "#/components/schemas/Count", description: The partitions whose replicas are all current. }
        unavailable: { type: array, items: { type: integer, format: int64 }, description: The partitions in which some requests can fail. A corrupt file counts for all arcs of its node. }
        replicas:
          description: The replicas that are not current, by node and state.
          type: array
          items:
            type: object
            required: [node, state, partitions]
            properties:
              node: { type: string }
              state: { enum: [moving, unknown, behind, rebuilding, down] }
              partitions: { type: array, items: { type: integer, format: int64 } }
    Overview:
      type: object
      additionalProperties: true
      properties:
        replication:
          description: Which replicas have every write that is older than a few seconds. The top-level "arcs" only counts replicas that are up.
          type: object
          required: [state, sentence, arcs, shards]
          properties:
            state: { $ref: "#/components/schemas/ReplicationState" }
            sentence: { type: string }
            arcs: { $ref: "#/components/schemas/Partitions" }
            shards: { type: object, description: By strong bucket., additionalProperties: { $ref: "#/components/schemas/Partitions" } }
        read_repairs: { $ref: "#/components/schemas/Count", description: "Summed over the nodes that responded, since each started." }
        hints:
          type: object
          additionalProperties: true
          properties:
            paused: { type: boolean }
            targets: { type: object, additionalProperties: { type: object, additionalProperties: true, properties: { remaining_seconds: { type: integer, description: Present while the target's hints are draining. } } } }
        transfers:
          type: object
          additionalProperties: true
          properties:
            change: { type: string, description: 'While a topology change runs: what it does, such as "n4 is joining".' }
            total_arcs: { $ref: "#/components/schemas/Count", description: 'The arcs that this change moves, of which "arcs" are left.' }
    NodeDocuments:
      description: Assembled from each node's own report. A node that does not respond in time is marked stale and does not delay the response.
      type: object
      required: [as_of, nodes]
      additionalProperties: true
      properties:
        as_of: { $ref: "#/components/schemas/Time" }
        nodes: { type: array, items: { type: object, required: [node, stale], additionalProperties: true, properties: { node: { type: string }, as_of: { $ref: "#/components/schemas/Time" }, stale: { type: boolean }, error: { type: string } } } }
