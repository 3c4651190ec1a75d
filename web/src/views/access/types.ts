// The documents of /v1/auth.

import type { Grant } from '../../model/permissions';

export interface Role {
  name: string;
  builtin?: boolean;
  grants: Grant[];
}

export interface User {
  name: string;
  roles: string[];
  rate_limit?: number;
  byte_rate_limit?: number;
}

export interface Token {
  id: string;
  user: string;
  created: string;
  expires?: string;
}

/** Waits for a change, refreshes the lists and reports the nodes that have not applied it. */
export type Apply = <T>(change: Promise<T>) => Promise<T>;

export const authPath = (kind: 'users' | 'roles' | 'tokens', name: string) => `/v1/auth/${kind}/${encodeURIComponent(name)}`;

/** A browser would resolve "." and ".." in a path, and so send the request elsewhere. */
export const isAddressable = (name: string) => !/^\.{0,2}$/.test(name);
