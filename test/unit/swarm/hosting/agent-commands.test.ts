import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { stepsIn } from '#swarm/hosting/agent-commands.ts';
import { openTrustStore } from '#work/executors/trust/hook-policy.ts';

test('commands of an agent file prove tasks only after a person has allowed them', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-test-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(folder, 'trust'));
  const path = join(folder, 'builder.md');
  writeFileSync(path, '---\nname: builder\ndescription: builds\nsetup: npm ci\nverify: npm test\n---\nBuild.\n');
  const denied = { code: 'HOOK_DENIED', message: expect.stringContaining(`raft-manager trust ${path}`) };
  await expect(stepsIn([path])).rejects.toMatchObject(denied);
  await openTrustStore().allow((await loadAgentFile(path)).source);
  expect(await stepsIn([path])).toEqual({ setup: 'npm ci', verify: 'npm test' });
});
