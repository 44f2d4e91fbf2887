"""A relay that lets a test act as another writer, between a client's read and its conditional write."""

import struct

import wire
from counting_relay import CountedConnection, CountingRelay

PUT_IF = 20130


class RacingConnection(CountedConnection):
    doomed_request = None

    def on_request(self, frame):
        key, _, request = struct.unpack_from(">hhi", frame, 4)
        if key in self.server.raced_keys:
            with self.server.lock:
                step = self.server.steps.pop(0) if self.server.steps else self.server.always
                if self.server.lost_responses > 0:
                    self.server.lost_responses -= 1
                    self.doomed_request = request
            if step is not None:
                step()
        return super().on_request(frame)

    def on_response(self, frame):
        if struct.unpack_from(">bi", frame, 4) == (wire.SUCCESS, self.doomed_request):
            raise OSError("the response is lost")
        return super().on_response(frame)


class RacingRelay(CountingRelay):
    """Runs the next of `steps`, or else `always`, before it forwards a conditional write."""

    def __init__(self, server):
        super().__init__(server)
        self.RequestHandlerClass = RacingConnection
        self.reset()

    def reset(self):
        self.steps, self.always, self.lost_responses, self.raced_keys, self.hidden = [], None, 0, {PUT_IF}, None
        self.take()
