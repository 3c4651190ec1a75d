// DynamoDB tables. Their items are read through the DynamoDB API, which alone finds them by their own keys.

import { bucketPath, problemFrom, send } from './client';

const items_per_page = 50;

export interface KeyAttribute { name: string; type: string }

/** What a table and an index have in common. The sizes are absent until every shard has counted. */
export interface Keyed {
  name: string;
  state: 'creating' | 'active' | 'deleting';
  partition_key: KeyAttribute;
  sort_key?: KeyAttribute;
  /** All attributes of the two keys, if one of them has several. */
  partition_keys?: KeyAttribute[];
  sort_keys?: KeyAttribute[];
  items?: number;
  bytes?: number;
}

export interface DynamoTable extends Keyed {
  ttl_attribute?: string;
  indexes: (Keyed & { local: boolean })[];
}

interface AttributeValue { S?: string; N?: string; B?: string; BOOL?: boolean; NULL?: true; SS?: string[]; NS?: string[]; BS?: string[]; L?: AttributeValue[]; M?: Attributes }
export type Attributes = Record<string, AttributeValue>;

export interface TableItem {
  /** The partition key and any sort key. A binary is in base64. */
  key: string[];
  /** JSON text. */
  document: string;
}

export const keyAttributes = ({ partition_key, sort_key }: Keyed): KeyAttribute[] => (sort_key ? [partition_key, sort_key] : [partition_key]);

/** Plain JSON, in which sets are arrays, binaries are base64, and numbers keep their digits. */
function jsonOf(value: AttributeValue): string {
  if (value.M) return `{${Object.entries(value.M).map(([name, inner]) => `${JSON.stringify(name)}:${jsonOf(inner)}`).join()}}`;
  const elements = value.L?.map(jsonOf) ?? value.NS;
  if (elements) return `[${elements.join()}]`;
  return value.N ?? JSON.stringify(value.S ?? value.B ?? value.BOOL ?? value.SS ?? value.BS ?? null);
}

function tableItem(table: DynamoTable, item: Attributes): TableItem {
  return { key: keyAttributes(table).map(({ name }) => String(Object.values(item[name])[0])), document: jsonOf({ M: item }) };
}

async function callDynamo<T>(bucket: string, operation: string, request: object): Promise<T> {
  const response = await send(bucketPath('/v1/dynamodb', bucket), {
    method: 'POST',
    headers: { 'Content-Type': 'application/x-amz-json-1.0', 'X-Amz-Target': `DynamoDB_20120810.${operation}` },
    body: JSON.stringify(request),
  });
  if (!response.ok) {
    const { message, Message, detail } = await response.json().catch(() => ({}));
    throw problemFrom(response.status, { detail: message ?? Message ?? detail });
  }
  return response.json();
}

/** A page of the items with this partition key, or of all if it is empty. `after` is the previous page's `last`. */
export async function readItems(bucket: string, table: DynamoTable, partition: string, after?: Attributes): Promise<{ items: TableItem[]; last?: Attributes }> {
  const { name, type } = table.partition_key;
  const condition = { KeyConditionExpression: '#key = :key', ExpressionAttributeNames: { '#key': name }, ExpressionAttributeValues: { ':key': { [type]: type === 'S' ? partition : partition.trim() } } };
  const request = { TableName: table.name, Limit: items_per_page, ExclusiveStartKey: after, ...(partition && condition) };
  const { Items, LastEvaluatedKey } = await callDynamo<{ Items: Attributes[]; LastEvaluatedKey?: Attributes }>(bucket, partition ? 'Query' : 'Scan', request);
  return { items: Items.map((item) => tableItem(table, item)), last: LastEvaluatedKey };
}

/** `id` is the item's `key` as JSON. */
export async function readItem(bucket: string, table: DynamoTable, id: string): Promise<TableItem> {
  const absent = problemFrom(400, { detail: `Table ${table.name} has no item ${id}.` });
  let Key: Attributes;
  try {
    Key = Object.fromEntries(keyAttributes(table).map(({ name, type }, i) => [name, { [type]: JSON.parse(id)[i] }]));
  } catch {
    throw absent;
  }
  const { Item } = await callDynamo<{ Item?: Attributes }>(bucket, 'GetItem', { TableName: table.name, Key });
  if (!Item) throw absent;
  return tableItem(table, Item);
}
