import { render } from 'preact';
import { expect, it } from 'vitest';
import { Follower } from '../src/views/Follower';

it('each followed bucket shows its interval, and a long lag is a warning', () => {
  const [earliest, latest] = ['2027-01-05T14:00:00.000Z', '2027-01-05T15:00:00.000Z'];
  const buckets = [{ name: 'carts', earliest, latest, lag_seconds: 12 }, { name: 'orders', lag_seconds: 400 }];
  const root = document.createElement('div');
  render(<Follower report={{ destination: 's3://backups/prod', reported: latest, lag_seconds: 400, buckets }} now={latest} />, root);
  const rows = [...root.querySelectorAll('tbody tr')];
  expect(rows.map((row) => row.textContent)).toEqual([`carts${earliest}${latest}12 s`, 'ordersWaiting for a base backup–6 min 40 s']);
  expect(rows.map((row) => !!row.querySelector('.warning'))).toEqual([false, true]);
  expect(root.textContent).toContain('s3://backups/prod');
});

it('an overdue report is a warning before the lag is one', () => {
  const root = document.createElement('div');
  const warningsAt = (now: string, lag_seconds: number) => {
    render(<Follower report={{ destination: '/backups', reported: '2020-01-05T15:00:00.000Z', lag_seconds, buckets: [] }} now={now} />, root);
    return [...root.querySelectorAll('.warning')].map((sign) => sign.textContent);
  };
  expect(warningsAt('2020-01-05T15:02:05.000Z', 125)).toEqual([]);
  expect(warningsAt('2020-01-05T15:02:59.900Z', 179)).toEqual(['The follower has not reported for 2 min 59 s. Check that it is running.']);
});
