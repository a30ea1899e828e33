import { type Alarm, AlarmRequest, maintenanceService } from '../api/maintenance_pb.ts';
import { type ConnectOptions, connectBackend } from '../client/connection.ts';

/** Returns the active alarms. With `disarm`, also clears them. */
export async function alarms(
  endpoints: readonly string[],
  options: ConnectOptions,
  action: 'list' | 'disarm',
): Promise<readonly Alarm[]> {
  const backend = connectBackend(endpoints, options);
  const { alarm: method } = maintenanceService;
  try {
    const found = (await backend.request(method, AlarmRequest.of({ action: 'get' }), true)).alarms;
    if (action === 'disarm')
      for (const alarm of found)
        await backend.requestIdempotent(method, AlarmRequest.of({ ...alarm, action: 'deactivate' }));
    return found;
  } finally {
    await backend.close();
  }
}
