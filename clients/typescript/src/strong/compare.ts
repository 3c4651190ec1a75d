// The conditions of transactions.

import { keyFields, rangeFields, type KeyRange } from '../data/op.js';
import { bareEtag } from '../data/options.js';
import { copyConditions, type Where } from '../data/query.js';
import { toBase64, type Data } from '../util/bytes.js';
import { checkInteger, checkNotEmpty } from '../util/checks.js';
import type { Scalar } from '../util/json.js';

type Equality = '==' | '!=';
type Ordering = Equality | '<' | '<=' | '>' | '>=';

/** A condition as the API takes it. Make one with the functions of `Compare`. */
export interface Compare {
  readonly op: Ordering;
  readonly [field: string]: unknown;
}

export const Compare = {
  exists(key: Data, exists = true): Compare {
    return { ...keyFields(key), op: '==', exists };
  },

  etag(key: Data, op: Equality, etag: string): Compare {
    return { ...keyFields(key), op, etag: bareEtag(checkNotEmpty('the ETag', etag)) };
  },

  value(key: Data, op: Equality, value: Data): Compare {
    return { ...keyFields(key), op, value_base64: toBase64(value) };
  },

  /** An absent key counts as 0. */
  number(key: Data, op: Ordering, number: number | bigint): Compare {
    return { ...keyFields(key), op, number: checkInteger('the number', number) };
  },

  /** `field` is a dotted path in a JSON object. A field that is null exists, and an absent key has no fields. */
  fieldExists(key: Data, field: string, exists = true): Compare {
    return { ...Compare.exists(key, exists), field: checkNotEmpty('field', field) };
  },

  /** An absent field equals nothing, not even null. */
  fieldValue(key: Data, field: string, op: Equality, value: Scalar): Compare {
    return { ...keyFields(key), op, value, field: checkNotEmpty('field', field) };
  },

  /** Compares the value, or its field, exactly with a number such as '10.5'. What is absent or null counts as 0. */
  decimal(key: Data, op: Ordering, decimal: string, field?: string): Compare {
    return { ...keyFields(key), op, decimal, field };
  },

  /** A field that is absent or null counts as 0. */
  fieldNumber(key: Data, field: string, op: Ordering, number: number | bigint): Compare {
    return { ...Compare.number(key, op, number), field: checkNotEmpty('field', field) };
  },

  /** Whether the key holds a JSON object that satisfies the conditions of a query. */
  where(key: Data, where: Where): Compare {
    return { ...keyFields(key), op: '==', where: copyConditions(where) };
  },

  /** Whether the range has any key. */
  rangeExists(range: KeyRange, exists = true): Compare {
    return { ...rangeFields(range), op: '==', exists };
  },

  /** `etag` is from Op.getRange(). It changes when a key in the range is created, changed or deleted. */
  rangeEtag(range: KeyRange, op: Equality, etag: string): Compare {
    return { ...rangeFields(range), op, etag };
  },

  rangeCount(range: KeyRange, op: Ordering, count: number): Compare {
    return { ...rangeFields(range), op, count };
  },
};
