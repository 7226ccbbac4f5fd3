import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { type Millis, nodeId } from '#base/values/ids.ts';
import { installAuthority } from '#siblings/security-manager/authority.ts';
import { createJoinToken, type Operator } from '#siblings/security-manager/manager.ts';
import { type SecurityState, securityState } from '#siblings/security-manager/status.ts';
import { type JoinedInstance, joinSwarm } from '#surfaces/api/join-swarm.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { joinedFolder } from '#swarm/members/joined-folder.ts';
import type { Executor } from '#work/executors/port.ts';
import { HOUR_MS } from '../../../support/siblings/security-manager/pki.ts';
import { type Standing, stand, until } from '../../../support/swarm/instances.ts';

/** Three instances beside the key of their authority, connected by TLS. */
export interface SecuredSwarm extends Standing {
  readonly operator: Operator;
  /** Errors of links between members that were refused or cut. */
  readonly refusals: readonly SwarmError[];
  state(): Promise<SecurityState>;
  untilState(isSo: (state: SecurityState) => boolean): Promise<SecurityState>;
}

interface Securing {
  readonly executor?: Executor;
  readonly lifeMs?: Millis;
}

/** Refuses all work, and so leaves it to instances that join. */
const onlooker: Executor = {
  name: 'onlooker',
  refuse: () => 'others work here',
  execute: () => Promise.reject(new Error('others work here')),
};

/** `lifeMs`: validity of the certificates. */
export async function secured({ executor = onlooker, lifeMs }: Securing = {}): Promise<SecuredSwarm> {
  const refusals: SwarmError[] = [];
  const standing = await stand({
    instances: 3,
    executor,
    onTrouble: (_, error) => {
      if (error instanceof SwarmError && error.code === 'UNAUTHORIZED') refusals.push(error);
    },
    secure: (folder) => installAuthority(folder, new Date(), lifeMs),
  });
  const operator = { by: 'the test', swarm: standing.client, folder: standing.folder };
  const state = (): Promise<SecurityState> => securityState(operator);
  const swarm = {
    ...standing,
    operator,
    refusals,
    state,
    async untilState(isSo: (now: SecurityState) => boolean) {
      let now = await state();
      await until(async () => {
        now = await state();
        return isSo(now);
      });
      return now;
    },
  };
  // Wait until the authority and all certificates are in the log.
  await swarm.untilState(
    ({ authorities, certificates }) =>
      authorities.some(({ signs }) => signs) && certificates.every(({ fingerprint }) => fingerprint !== null),
  );
  return swarm;
}

/** A member with its own folder, as on another machine: without the key of the authority. */
export interface Guest {
  readonly folder: SwarmFolder;
  /** `alone`: without a token. */
  come(way?: 'token' | 'alone'): Promise<JoinedInstance>;
}

export const GUEST = nodeId('guest');

export async function invite({ instances, operator }: SecuredSwarm): Promise<Guest> {
  const dir = mkdtempSync(join(tmpdir(), 'raft-manager-guest-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const { token } = await createJoinToken(operator, HOUR_MS);
  const nodes = [...instances.values()].map(({ url }) => url);
  return {
    folder: joinedFolder(openProject({ dir, environment: {}, cwd: dir }), GUEST),
    async come(way = 'token') {
      const by = way === 'token' ? { token } : {};
      const how = { executor: () => 'done', onTrouble: () => undefined };
      const guest = await joinSwarm({ dir, nodes, ...by, name: GUEST, ...how });
      onTestFinished(() => guest.stop());
      return guest;
    },
  };
}
