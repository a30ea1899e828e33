import { type MemoryPlan, planMemory } from './memory/plan.ts';
import type { Services } from './services/assemble.ts';
import { MethodTable } from './transport/call.ts';
import { ConnectionSet } from './transport/connections.ts';
import { jsonGateway } from './transport/gateway/gateway.ts';
import { GrpcServer } from './transport/grpc/server.ts';
import { HttpConnections } from './transport/http/connections.ts';
import { HttpServer } from './transport/http/server.ts';
import type { HostCheck, Site } from './transport/http/site.ts';
import type { ConnectionServer } from './transport/listener.ts';
import { NativeServer } from './transport/native/server.ts';

/**
 * Creates the server for a member's client port. It serves `services` over gRPC, the JSON gateway and the native
 * protocol, and the pages of `site` over HTTP.
 * @param checkHost  applies to the JSON gateway. Null turns the gateway off
 */
export function createClientServer(
  services: Services,
  site: Site,
  checkHost: HostCheck | null,
  memory: MemoryPlan = planMemory(),
): ConnectionServer {
  const httpConnections = new HttpConnections(memory.httpBytes);
  const http = new HttpServer(
    site,
    httpConnections,
    checkHost === null ? undefined : jsonGateway(services.methods, checkHost),
  );
  const grpc = new GrpcServer(services.methods, { http, connections: httpConnections });
  const native =
    services.native && new NativeServer(services.native, memory.nativeBytes, services.methods.requestBytesMax);
  const connections = new ConnectionSet({ http, grpc, ...(native && { native }) });
  let closed: Promise<void> | null = null;

  const shutDown = async (): Promise<void> => {
    connections.stopAccepting();
    native?.close();
    await httpConnections.end();
    services.stop();
    await services.drain();
    await connections.close();
  };
  return {
    accept: (socket) => connections.accept(socket),
    close: () => {
      closed ??= shutDown();
      return closed;
    },
  };
}

/** Serves only a web site. That includes HTTP/2, which TLS clients negotiate, but no gRPC method. */
export function createSiteServer(site: Site): ConnectionServer {
  const httpConnections = new HttpConnections();
  const http = new HttpServer(site, httpConnections);
  const grpc = new GrpcServer(new MethodTable(), { http, connections: httpConnections });
  const connections = new ConnectionSet({ http, grpc });
  return {
    accept: (socket) => connections.accept(socket),
    close: async () => {
      connections.stopAccepting();
      await httpConnections.end();
      await connections.close();
    },
  };
}
