import { expect, test } from 'vitest';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { followSettings } from '#runs/prepare/follow-options.ts';
import { pollIntervalOf } from '#runs/record/forge-pace.ts';

const PLACE = { repository: '/r', root: '/w' };

function settingsFor(keys: object, options: object, isDelivered: boolean) {
  const file = parseTaskFile(
    'plan.json',
    JSON.stringify({ workspace: 'worktree', ...keys, tasks: [{ id: 'a', prompt: 'p' }] }),
  );
  return followSettings(
    file,
    options,
    isDelivered ? { ...PLACE, pullRequest: { remote: 'origin', base: 'main' } } : PLACE,
  );
}

test.each([
  { why: '--pr alone', keys: {}, options: {}, isDelivered: true, settings: {} },
  { why: 'the key', keys: { follow: true }, options: {}, isDelivered: true, settings: { follow: true } },
  { why: '--no-follow', keys: { follow: true }, options: { follow: false }, isDelivered: true, settings: {} },
  { why: '--no-pr', keys: { follow: true }, options: { pr: false }, isDelivered: false, settings: {} },
  { why: '--no-into', keys: { follow: true }, options: { noInto: true }, isDelivered: false, settings: {} },
  {
    why: 'bots for later',
    keys: { followBots: ['a'] },
    options: { followBots: ['b'] },
    isDelivered: true,
    settings: { followBots: ['b'] },
  },
])('settings with $why', ({ isDelivered, keys, options, settings }) => {
  expect(settingsFor(keys, options, isDelivered)).toEqual(settings);
});

test.each([
  { keys: { follow: true }, options: {}, isDelivered: false, error: 'requires a pull request' },
  { keys: {}, options: { follow: true, pr: false }, isDelivered: false, error: 'requires a pull request' },
  { keys: { envFrom: ['GH_TOKEN'] }, options: { follow: true }, isDelivered: true, error: 'task a gets GH_TOKEN' },
  {
    keys: { env: { GITHUB_TOKEN: 'x' } },
    options: { follow: true },
    isDelivered: true,
    error: 'task a gets GITHUB_TOKEN',
  },
])('rejects $keys with $options', ({ error, isDelivered, keys, options }) => {
  expect(() => settingsFor(keys, options, isDelivered)).toThrow(error);
});

test('the poll interval is a duration of up to an hour', () => {
  const intervalOf = (text: string) => () => pollIntervalOf({ RAFT_MANAGER_POLL_INTERVAL: text });
  expect([intervalOf('')(), intervalOf('2m')()]).toEqual([30_000, 120_000]);
  for (const text of ['0s', '2h', 'often']) expect(intervalOf(text)).toThrow('expected a duration');
});
