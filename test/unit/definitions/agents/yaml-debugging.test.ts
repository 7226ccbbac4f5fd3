import { expect, onTestFinished, test, vi } from 'vitest';
import { readYaml } from '#definitions/agents/yaml.ts';

test.each(['LOG_TOKENS', 'LOG_STREAM'])('%s, a switch of the YAML library, prints nothing and stays set', (name) => {
  const printers = [vi.spyOn(console, 'log'), vi.spyOn(console, 'dir')];
  vi.stubEnv(name, '1');
  onTestFinished(() => void vi.unstubAllEnvs().restoreAllMocks());
  const { env } = process;
  expect(readYaml('a: b\n', { depth: 2 }).root.kind).toBe('map');
  expect(printers.flatMap(({ mock }) => mock.calls)).toEqual([]);
  expect([process.env === env, env[name]]).toEqual([true, '1']);
});
