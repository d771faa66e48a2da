"""0 sign RESOURCE KEY EXPIRY: prints the SAS token that the SDK of Azure IoT Hub makes for this time."""

import sys
from unittest import mock

from azure.iot.device.common.auth import sastoken, signing_mechanism

_, _, resource, key, expiry = sys.argv[1:]
with mock.patch("time.time", return_value=int(expiry) - 3600):
    print(sastoken.RenewableSasToken(resource, signing_mechanism.SymmetricKeySigningMechanism(key)))
