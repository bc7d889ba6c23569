FROM berth.test/year-python:1
COPY orders.py /usr/bin/orders
COPY release.json /
