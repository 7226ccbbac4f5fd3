import type { WebSocket } from 'ws';
import type { SwarmError } from '#base/errors/errors.ts';
import { closeWith } from './closing.ts';
import type { Claim, LinkReport, LinkSecurity } from './port.ts';
import { fingerprintOf } from './tls.ts';

/** Open inbound links with the identity they were accepted for, so that they can be authorized again. */
export function createLinkRegistry(security: LinkSecurity, onClosed: (error: SwarmError) => void) {
  const links = new Map<WebSocket, { readonly claim: Claim; readonly cipher: string | undefined }>();
  return {
    /** Registers a link until it closes. */
    add(socket: WebSocket, claim: Claim, cipher: string | undefined): void {
      links.set(socket, { claim, cipher });
      socket.once('close', () => links.delete(socket));
    },
    /** Authorizes every link again and closes those that are now rejected. */
    recheck(): void {
      for (const [socket, { claim }] of [...links]) {
        const verdict = security.authorize(claim);
        if (verdict.ok) continue;
        onClosed(verdict.error);
        // Closing may take a while; frames that arrive meanwhile are not read.
        socket.removeAllListeners('message');
        closeWith(socket, verdict.error);
      }
    },
    links: (): readonly LinkReport[] =>
      [...links.values()].map(({ claim, cipher }) => ({
        peer: claim.nodeId,
        direction: 'in',
        cipher: cipher ?? null,
        certificate: fingerprintOf(claim.certificate),
      })),
  };
}
