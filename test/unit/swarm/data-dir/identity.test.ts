import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import { nodeId } from '#base/values/ids.ts';
import { adoptIdentity, confirmIdentity, foundIdentity, standingOf } from '#swarm/data-dir/identity.ts';

const name = nodeId('n1');
const second = nodeId('n1.7');

function ownFolder(): SwarmFolder {
  const root = mkdtempSync(join(tmpdir(), 'raft-manager-identity-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  return swarmFolder(root);
}

/** The instance has run, and its log is on the disk. */
function run(folder: SwarmFolder, memberId = name): void {
  mkdirSync(folder.wal(name), { recursive: true });
  writeFileSync(join(folder.wal(name), '00000001.wal'), '');
  confirmIdentity(folder, name, memberId);
}

const standing = (folder: SwarmFolder) => standingOf(folder, name, { isFounder: true });

test('an instance keeps its id as long as it has its log', () => {
  const folder = ownFolder();
  foundIdentity(folder, name);
  expect(standing(folder)).toMatchObject({ kind: 'member', memberId: name });
  run(folder);
  expect(standing(folder)).toMatchObject({ kind: 'member', memberId: name });
});

// Under its former id it could vote twice in a term (openraft 2002, dragonboat 256).
test.each([
  { what: 'its log', lose: (folder: SwarmFolder) => rmSync(folder.wal(name), { recursive: true }) },
  { what: 'all of its data', lose: (folder: SwarmFolder) => rmSync(folder.nodeFolder(name), { recursive: true }) },
])('one that has lost $what needs a new id, and again after the next loss', ({ lose }) => {
  const folder = ownFolder();
  foundIdentity(folder, name);
  run(folder);
  lose(folder);
  expect(standing(folder)).toEqual({ kind: 'forgotten', former: name });
  adoptIdentity(folder, name, { memberId: second, former: name });
  expect(standing(folder)).toMatchObject({ kind: 'member', memberId: second, admission: { former: name } });
  run(folder, second);
  lose(folder);
  expect(standing(folder)).toEqual({ kind: 'forgotten', former: second });
});
