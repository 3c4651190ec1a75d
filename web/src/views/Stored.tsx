// What Ouro stores: its keys, counted once, and the files of all their replicas.

import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { NodeDocuments } from '../api/types';
import { bytes, plural } from '../model/format';
import { useAsked } from '../parts/asked';

type FileReports = NodeDocuments<{ keys: { files: number; bytes: number }[] }>;

const total_ms = 5000;
const files_ms = 15_000;
/** A node opens each of its files to report them, so large nodes are asked less often. */
const many_files = 2000;
const many_files_ms = 600_000;

const sum = (values: Iterable<number>) => [...values].reduce((a, b) => a + b, 0);

/** The size of the database files of each node that reports. The report on encryption lists them all, whether encrypted or not. */
export function useFileBytes(): Map<string, number> {
  const [every, setEvery] = useState(files_ms);
  const reports = useAsked<FileReports>('/v1/encryption', every).data?.nodes ?? [];
  const large = reports.some(({ keys = [] }) => sum(keys.map(({ files }) => files)) > many_files);
  useEffect(() => (large ? setEvery(many_files_ms) : undefined), [large]);
  return new Map(reports.flatMap(({ node, keys }) => (keys?.length ? [[node, sum(keys.map((key) => key.bytes))]] : [])));
}

/** List items. `nodes` is the number of members, of which `files` may lack some. */
export function Stored({ files, nodes }: { files: Map<string, number>; nodes: number }): JSX.Element {
  const stored = useAsked<{ stored?: { keys?: number; bytes: number; partial: boolean } }>('/v1/usage?limit=1', total_ms).data?.stored;
  return (
    <>
      {stored && (
        <li>
          Data: about <b>{stored.keys !== undefined && `${plural(stored.keys, 'key')}, `}{bytes(stored.bytes)}</b>, uncompressed and counting each key once
          {stored.partial && '. The count may be incomplete'}
        </li>
      )}
      {files.size > 0 && (
        <li>Ouro's files: <b>{bytes(sum(files.values()))}</b> on {files.size < nodes && `${files.size} of `}{plural(nodes, 'node')}, counting all replicas and logs</li>
      )}
    </>
  );
}
