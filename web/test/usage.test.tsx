import { render } from 'preact';
import { expect, it, vi } from 'vitest';
import { answerWith } from '../src/api/client';
import type { Bucket } from '../src/api/types';
import { patchBody } from '../src/model/properties';
import { Usage } from '../src/views/Usage';

it('usage shows how full a bucket is, and names users as text', async () => {
  const rates = { requests_per_second: 12, errors_per_second: 0, received_bytes_per_second: 0, sent_bytes_per_second: 0, delayed_per_second: 0 };
  answerWith(async () => Response.json({ buckets: [{ ...rates, name: 'photos', stored_bytes: 900, quota: 1000 }], users: [{ ...rates, name: '<b>shop' }], partial: true }));
  const root = document.createElement('div');
  render(<Usage />, root);
  await vi.waitFor(() => expect(root.textContent).toMatch(/photos.*90.*% of.*<b>shop12.*did not report/), 4000);
  render(null, root);
});

it('a quota takes a unit, and an empty field removes it', () => {
  const quota = (text: string) => patchBody({ name: 'b' } as Bucket, { quota: text }).quota;
  expect(['500', '2MB', '1 GiB', '', 'much'].map(quota)).toEqual([500, 2e6, 2 ** 30, 0, 'much']);
});
