import { expect, test } from 'vitest';
import { hashSecret } from '#siblings/security-manager/authorization.ts';
import { recordWrite } from '#siblings/security-manager/records.ts';
import { LogSwarm } from './log-swarm.ts';

const SECRET = 'x'.repeat(40);

test('the board gives metrics of the whole swarm to clients that may read, and not to its page', async () => {
  const swarm = await new LogSwarm().serve();
  const client = { role: 'read', hash: hashSecret(SECRET), createdAt: 1, expiresAt: null } as const;
  swarm.apply({ kind: 'record', writes: [recordWrite('client', 'prometheus', client)] });
  const scrape = (given: string) => swarm.send('/metrics', { headers: { authorization: `Bearer ${given}` } });
  for (const token of ['secret', `rm-client:prometheus:${SECRET}x`])
    expect(await scrape(token)).toMatchObject({ status: 403 });
  const token = `rm-client:prometheus:${SECRET}`;
  expect(await scrape(token)).toMatchObject({ status: 200 });

  const at = Date.now() + 60_000;
  swarm.log.at = at;
  swarm.log.submit('a');
  swarm.apply({ kind: 'claim', requestId: 'r', claimant: { id: 'me', capabilities: [] } });
  swarm.apply({ kind: 'complete', taskId: 'a', fence: swarm.log.index, output: '', hooks: [] });
  swarm.up = ['n1', 'n2'];
  const { headers, text } = await scrape(token);
  expect(headers['content-type']).toMatch(/^text\/plain; version=/);
  expect(text.split('\n')).toEqual(
    expect.arrayContaining([
      'raft_manager_tasks{state="completed"} 1',
      'raft_manager_attempts_total{agent="me",outcome="completed"} 1',
      'raft_manager_members{role="follower"} 2',
      'raft_manager_members{role="down"} 1',
      'raft_manager_member_lag_entries{member="n2"} 0',
    ]),
  );
});
