"""Prints what botocore signs at a given time, with the credentials in the environment. It sends nothing.

    sign.py TIME REGION rds HOST PORT USER    prints an IAM token for RDS
    sign.py TIME REGION glue URL BODY         prints the Authorization header of GetSchemaVersion
"""

import sys
from datetime import datetime
from unittest import mock

import botocore.auth
import botocore.awsrequest
import botocore.session


def sign(region: str, service: str, arguments: list[str]) -> str:
    session = botocore.session.get_session()
    if service == "rds":
        host, port, user = arguments
        client = session.create_client("rds", region_name=region, endpoint_url="http://127.0.0.1:1", verify=True)
        return str(client.generate_db_auth_token(host, int(port), user))

    url, body = arguments
    headers = {"Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": "AWSGlue.GetSchemaVersion"}
    request = botocore.awsrequest.AWSRequest("POST", url, headers, body)
    botocore.auth.SigV4Auth(session.get_credentials(), "glue", region).add_auth(request)
    return str(request.headers["Authorization"])


now = datetime.strptime(sys.argv[1], "%Y%m%dT%H%M%S%z")
with mock.patch("botocore.auth.get_current_datetime", return_value=now):
    print(sign(sys.argv[2], sys.argv[3], sys.argv[4:]))
